// Package steps has no code. The packages below it have the actions that the steps of playbooks call, one
// package for each subject.
//
// An action reads its host, lets package model decide, and changes the host. What several subjects need from
// a host is in package hostio.
//
// A new action belongs here, and gets a line in actions/actions.go. Packages such as actions/renew have actions
// too. They stay outside this folder because their Go names have been released.
package steps

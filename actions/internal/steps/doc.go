// Package steps has no code. The packages below it have the actions that the steps of playbooks call, one
// package for each subject.
//
// An action reads its host, asks the packages below model for a decision, and changes the host. What several
// subjects need from a host is below hostio.
//
// A new action belongs here. It begins as a copy of template_test.go, and gets a line in actions/actions.go.
// Packages such as actions/renew have actions too. They stay outside this folder because their Go names have
// been released.
package steps

// Package services has the tests of other_certificates with a real haproxy and a real etcd on loopback. openssl
// and etcdctl judge the results. The tests need the build tag full, but no root.
package services

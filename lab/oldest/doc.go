// Package oldest tests Certbook with the oldest programs of conda-forge, and with stand-ins for some of CentOS 7.
//
// install.sh puts both into a directory. enter.sh runs a compiled test with them, and nodes.sh gives them to the nodes
// of the lab:
//
//	make test-all PART=oldest
//	make e2e-all RUN=TestOldestPrograms
package oldest

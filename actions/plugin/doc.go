// Package plugin runs actions that are not part of Certbook: programs on the controller
// called certbook-action-NAME. docs/reference/plugins.md describes them to their authors.
//
// A program runs on the controller, with the rights of the user who runs Certbook. This is
// where the APIs of load balancers and appliances can be reached, and where a key for an HSM
// is. What is needed on a host, other steps do, before or after.
//
// Certbook starts the program once for each operation. The operation is in the environment,
// the arguments are a JSON object on standard input, and the answer is a JSON object on
// standard output. A program that fails exits with a status other than 0.
//
//	describe  the protocol, the operations, and the arguments and outputs as JSON Schemas
//	check     what has to be changed; changes nothing
//	apply     changes it
//	revert    undoes that
//
// The schemas become Go structs with the tags of an action's arguments and outputs
// (type.go). The compiler, the documentation and the schemas for editors therefore treat a
// plug-in like any other action, and the engine runs it in the same loop (action.go).
//
// # Trust
//
// A document can only name a plug-in. The user installs it, in a directory of its own; neither
// PATH nor the working directory is searched. A program that other users could replace is
// refused.
//
// Reading documents, as 'certbook lint' does, runs describe of the plug-ins that they use. This
// passes nothing from the document. A plan also runs check of plug-ins that have it, with the
// arguments of the document. The author of a plug-in decides whether that is safe, by offering
// check or not.
//
// The program's SHA-256 is recorded with those of the documents: in saved plans, and in the log,
// where a resumed run compares it. It is also compared before each start, so that all hosts of a
// run get the same program.
package plugin

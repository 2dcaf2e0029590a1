// Package documents loads what a run is compiled from: the playbook, the overlays, the variables of the command
// line, and the inventory with its secrets. It connects to no host.
//
// [Load] reads the documents, and adds those that the inventory or a variable asks for. [Loaded.Compile] gives them
// to the engine's compiler. That compiler also decides which value a variable has on a host, in
// engine/compile_precedence.go. Where this package needs a value before the steps can be compiled, it asks the same
// compiler; see variables.go.
package documents

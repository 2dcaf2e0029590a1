// Package schema defines Certbook's documents: the playbook, the overlay that changes a
// playbook for one site, the inventory of hosts, and the secrets that an inventory keeps
// in an encrypted file.
//
// Documents are read in two steps. [Parse] reads one YAML document without anchors and
// keeps the position of every node. A [Decoder] then fills Go structs from the nodes. The
// decoder is strict: it reports unknown and duplicate keys, wrong types, and missing or
// misspelt names, all at once, each with its file, line and column and the line itself
// ([Diagnostics]).
//
// [ParsePlaybook], [ParseOverlay] and [ParseInventory] take both steps, and then check what
// the types of the fields cannot express. [Playbook.With] applies an overlay.
//
// A playbook declares its variables ([Variable]). Each has a type, by default that of its
// default value. A scalar is a number only if it is written as it would be printed;
// everything else is text, unchanged ([Value.Plain]).
//
// Arguments of steps and values of variables remain YAML nodes ([Value]) until the engine
// knows for which action or host they are. An overlay therefore only replaces nodes in a map,
// and an error is reported where the value that took effect is written.
//
// A value is secret if its document is ([Source.Secret]). Errors in such a document have
// a position and a reason, but quote nothing. This package does not decrypt documents.
//
// The JSON Schemas for editors are generated from the same struct tags (yaml, doc,
// default, examples, enum, required); see [JSONSchema].
package schema

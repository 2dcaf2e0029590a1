package fields

// Manager is the field manager with which Certbook writes objects.
const Manager = "certbook"

// hasManagers reports whether the API server keeps track of who has set the fields of an object.
func hasManagers(object Object) bool { return Get(object, "metadata", "managedFields") != nil }

// managersOf returns the field managers of a field. For a field in a list, it returns those of any item.
func managersOf(object Object, path Path) []string {
	entries, _ := Get(object, "metadata", "managedFields").([]any)
	var managers []string
	for _, item := range entries {
		entry, _ := item.(Object)
		manager, _ := entry["manager"].(string)
		if manages(entry["fieldsV1"], path) {
			managers = append(managers, manager)
		}
	}
	return managers
}

// manages reports whether a set in the format FieldsV1 has a field. A mapping without members is managed as a whole.
func manages(set any, path Path) bool {
	members, exists := set.(Object)
	if !exists {
		return false
	}
	if len(path) == 0 || len(members) == 0 || isItemName(path[0]) {
		return true
	}
	return manages(members["f:"+path[0]], path[1:])
}

// HasController reports whether a controller owns an object, as a StatefulSet owns its pods.
func HasController(object Object) bool {
	owners, _ := Get(object, "metadata", "ownerReferences").([]any)
	for _, owner := range owners {
		if partOf(owner, "controller") == true {
			return true
		}
	}
	return false
}

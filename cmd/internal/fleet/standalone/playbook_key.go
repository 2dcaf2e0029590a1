package standalone

import (
	"cmp"
	"strings"

	"certbook/schema"
)

// playbookKey returns what stands for a playbook in the name of a rollout's file. A file stands for its
// content: after an edit it is another playbook. A shipped playbook stays the same one in every version.
func playbookKey(book *schema.Playbook) string {
	name, shipped := strings.CutPrefix(strings.TrimSuffix(book.Source.Name, ".yaml>"), "<")
	if !shipped {
		return book.Source.SHA256()
	}
	return cmp.Or(firstDigests[name], name)
}

// firstDigests has the SHA-256 of the playbooks that 0.3.0 has shipped, under which it has filed their
// rollouts. These values never change.
var firstDigests = map[string]string{
	"check":         "49aa4cc379a83f2918d9b8e8387f7c1a9016409815842f48447680423e3f1e58",
	"classic":       "259b6ccd9fa03c856d871aa6721141d210ba29fe0e07befd6cc094860d01c417",
	"seed":          "8831f43b23c9c35430e7ef2d074fb993e4deea0e4f5701d926c6444579c2c386",
	"extend-ca":     "31bdacab0d0ce2eeef78eb233d43103db01a45e3f47abe6898e1ae63f5d4b497",
	"external-etcd": "f66ae998526cf9da88fab5875eb6b9f240f0c44f35cd3960f7297a17301bc993",
	"kubelets":      "86e397104032c49475d5d0c4e615c62cdfd433bbffd71dcec2ba37bf009132bd",
	"prune":         "e589214bf0c06193d0e95a5ff4178b2f85ca073ccc107de95bfb44d04f4d471f",
	"recover":       "96fe65e44375f92d7bb1e071525c89c3d5e3f021daf0a5d64867e592ccea4d29",
	"renew":         "d5d0fb0c9fa4dab6d856cd678d08f50af0d1c391839d291724170f358f6e8656",
	"restore-ca":    "b0acf457370902e8f77e81b6f4e5d10610c0919a66a68e4592736477950b5e23",
	"rotate-ca":     "885199096cf64bdc25ab5fde59b3124d3293dc4ea5370bf50c79617b8ae811df",
	"rotate-sa-key": "14b6528f426d13dd60f6b98e088c34f0743fddaa3bbb9ee938d2bbe0fc4f0f2b",
	"systemd-etcd":  "566d3955b0b0f42762d162aa9f761031cbcf2c4d5f92b2d77ebbcabc1eb42621",
}

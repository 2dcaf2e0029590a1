package launch

import (
	"sync"

	"certbook/actions/plugin"
	"certbook/engine"
	"certbook/schema"
)

// LintCache lets the clusters of a fleet share the work on the documents that they have in common. It reads each
// playbook and looks for plug-ins only once, so it is meant for one pass over the clusters. The zero value is empty.
type LintCache struct {
	compiled  engine.Cache
	playbooks once[string, *schema.Playbook]
	overlays  once[sourceKey, *schema.Overlay]

	findPlugins sync.Once
	plugins     engine.Registry
}

// sourceKey is the same for two readings of a file that has not changed.
type sourceKey struct{ name, hidden, data string }

// once computes a result only once for each key.
type once[K comparable, V any] struct{ results sync.Map }

func (o *once[K, V]) get(key K, compute func() (V, error)) (V, error) {
	result, _ := o.results.LoadOrStore(key, sync.OnceValues(compute))
	return result.(func() (V, error))()
}

// lintCache returns the cache that the cluster may use. All methods of a nil cache do their work anew.
func (c *Cluster) lintCache() *LintCache {
	if !c.opt.Lint {
		return nil
	}
	return c.opt.LintCache
}

func (c *LintCache) readPlaybook(name string) (*schema.Playbook, error) {
	if c == nil {
		return ReadPlaybook(name)
	}
	return c.playbooks.get(name, func() (*schema.Playbook, error) { return ReadPlaybook(name) })
}

func (c *LintCache) readOverlay(name string) (*schema.Overlay, error) {
	src, err := schema.ReadSource(name)
	if err != nil {
		return nil, err
	}
	return c.parseOverlay(src)
}

func (c *LintCache) parseOverlay(src *schema.Source) (*schema.Overlay, error) {
	if c == nil {
		return schema.ParseOverlay(src)
	}
	key := sourceKey{src.Name, src.Hidden, string(src.Data)}
	return c.overlays.get(key, func() (*schema.Overlay, error) { return schema.ParseOverlay(src) })
}

func (c *LintCache) installedPlugins() engine.Registry {
	if c == nil {
		return plugin.Installed(plugin.Dirs(home()))
	}
	c.findPlugins.Do(func() { c.plugins = plugin.Installed(plugin.Dirs(home())) })
	return c.plugins
}

func (c *LintCache) engineCache() *engine.Cache {
	if c == nil {
		return nil
	}
	return &c.compiled
}

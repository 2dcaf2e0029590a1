package access

import (
	"cmp"
	"crypto/x509"
	"net/url"
	"slices"
	"strings"

	"certbook/actions/kube/kubeconfig"
	"certbook/engine"
	"certbook/schema/display"
)

// review looks at the files as kubectl will after the edits. It reports whatever keeps a context from working
// with this cluster, each with a command that repairs it.
func (p *planner) review() {
	hasContext := false
	for _, context := range p.files.contexts() {
		cluster, exists := p.files.cluster(context.Cluster)
		user, _ := p.files.user(context.User)
		notAskedAbout := p.User != "" && commonName(user.certificate()) != p.User
		switch {
		case !exists || notAskedAbout:
		case p.isForThisCluster(cluster, user):
			hasContext = true
			p.reviewUser(context, user)
			p.reviewAddress(cluster)
		case cluster.namesCA() && p.hasAddress(cluster.Server):
			p.reviewTwin(context, user)
		}
	}
	p.reviewHidden(hasContext)
	if _, exists := p.files.context(p.files.currentContext()); hasContext && !exists {
		p.warn(display.Message("kubectl has no current context; 'kubectl config get-contexts' lists those that you can use"))
	}
}

// reviewUser reports why the user of a context cannot log in to this cluster.
func (p *planner) reviewUser(context contextEntry, user userEntry) {
	client := user.certificate()
	var problem string
	switch {
	case user.Exec || user.Token && client == nil:
		p.warn(display.Message("context %q logs in with a token or a program, which was not checked", context.Name))
		return
	case client == nil:
		problem = display.Message("has no readable certificate and no token")
	case !p.isSignedHere(user):
		problem = display.Message("has a certificate of another CA, which this cluster refuses")
	case p.User != "" || p.isAdministrator(client):
		return // updateUser has looked at it.
	case !user.file.hasKey(user.User):
		problem = display.Message("lacks the key of its certificate")
	case isDue(client, p.now):
		problem = display.Message("is no copy of admin.conf, and its certificate %s", expiry(client))
	case p.signerOf(client) != p.ca.Leaf():
		problem = display.Message("has a certificate of the CA that a rotation will drop")
	default:
		return
	}
	p.findings = append(p.findings, engine.Finding{
		What: display.Message("%s: the user %q of context %q %s", cmp.Or(user.file, context.file).name, context.User, context.Name, problem),
		Cure: p.command(context.Name, client),
	})
}

// reviewTwin reports a context that has the address of this cluster and another CA. Several clusters can
// have the same address, so that is a finding only for the current context, or one with a user of this cluster.
func (p *planner) reviewTwin(context contextEntry, user userEntry) {
	what := display.Message("%s: context %q has the address of this cluster, but another CA", context.file.name, context.Name)
	repair := p.command(context.Name, user.certificate())
	if p.isSignedHere(user) || context.Name == p.files.currentContext() {
		p.findings = append(p.findings, engine.Finding{What: what, Cure: repair})
	} else {
		p.warn(display.Message("%s; if it is meant for this cluster, repair it: %s", what, repair))
	}
}

// reviewAddress warns if kubectl will probably refuse the API server because of the address in an entry. The
// address may also be that of another master or of a proxy, so this is no finding.
func (p *planner) reviewAddress(cluster clusterEntry) {
	server := cmp.Or(p.Server, cluster.Server)
	address, err := url.Parse(server)
	if err != nil || cluster.Insecure || p.serving == nil {
		return
	}
	if name := cmp.Or(cluster.ServerName, address.Hostname()); p.serving.VerifyHostname(name) != nil {
		p.warn(display.Message("cluster %q has the address %s, and this master's API server has no certificate for the name %q; if kubectl refuses it, use --server %s",
			cluster.Name, server, name, p.server()))
	}
}

// reviewHidden names the entries of this cluster that kubectl ignores. That is a finding if no context is left
// for this cluster, and otherwise a warning.
func (p *planner) reviewHidden(hasContext bool) {
	var problems []string
	for _, f := range p.files {
		for _, context := range f.Contexts {
			if problem := p.hiddenBy(f, context); problem != "" {
				problems = append(problems, problem)
			}
		}
	}
	if hasContext {
		for _, problem := range problems {
			p.warn(problem)
		}
		return
	}
	if len(problems) == 0 && len(p.findings) == 0 {
		problems = []string{display.Message("%s: no context is for this cluster", strings.Join(p.Files, ", "))}
	}
	if len(problems) > 0 {
		newName := p.files.freeName(cmp.Or(p.Cluster, "kubernetes"))
		p.findings = append(p.findings, engine.Finding{What: strings.Join(problems, "; "), Cure: p.command(newName, p.soleUser())})
	}
}

// hiddenBy says which earlier file keeps kubectl from using a context that is for this cluster in its own file.
// It returns "" if none does.
func (p *planner) hiddenBy(f *file, context kubeconfig.Context) string {
	alone := fileList{f}
	cluster, hasCluster := alone.cluster(context.Cluster)
	user, _ := alone.user(context.User)
	if !hasCluster || !p.isForThisCluster(cluster, user) {
		return ""
	}
	usedContext, _ := p.files.context(context.Name)
	usedCluster, exists := p.files.cluster(usedContext.Cluster)
	usedUser, _ := p.files.user(usedContext.User)
	if exists && p.isForThisCluster(usedCluster, usedUser) {
		return ""
	}
	entry, earlier := display.Message("context %q", context.Name), usedContext.file
	if earlier == f {
		entry, earlier = display.Message("cluster %q", context.Cluster), usedCluster.file
	}
	if earlier == f {
		entry, earlier = display.Message("user %q", context.User), usedUser.file
	}
	return display.Message("kubectl does not use %s in %s, because %s comes earlier in KUBECONFIG and has another entry with that name", entry, f.name, earlier.name)
}

// soleUser returns the certificate of the files' user in this cluster, if that is not the administrator. Advice
// then renews that user, and does not hand out the administrator's key.
func (p *planner) soleUser() (client *x509.Certificate) {
	for _, u := range p.files.users() {
		if !p.isSignedHere(u) {
			continue
		}
		if p.User == "" && p.isAdministrator(u.certificate()) {
			return nil
		}
		if p.User == "" || commonName(u.certificate()) == p.User {
			client = u.certificate()
		}
	}
	return client
}

// reviewNames reports a file in which two entries of one kind have the same name. kubectl refuses such a file.
func (p *planner) reviewNames() {
	for _, f := range p.files {
		var entries []string
		for _, c := range f.Clusters {
			entries = append(entries, display.Message("cluster %q", c.Name))
		}
		for _, u := range f.Users {
			entries = append(entries, display.Message("user %q", u.Name))
		}
		for _, c := range f.Contexts {
			entries = append(entries, display.Message("context %q", c.Name))
		}
		for i, entry := range entries {
			if slices.Contains(entries[:i], entry) {
				p.findings = append(p.findings, engine.Finding{
					What: display.Message("%s has %s twice, so kubectl refuses the file", f.name, entry),
					Cure: display.Message("rename or remove one of the two entries"),
				})
			}
		}
	}
}

// command returns the command that makes a context work for the user of a certificate, in the same files.
// For nil, that user is the administrator.
func (p *planner) command(context string, client *x509.Certificate) string {
	argv := []string{"certbook", "kubeconfig", "--context", context}
	forAdministrator := client == nil || p.isMeantAsAdministrator(client)
	if !forAdministrator {
		argv = append(argv, "--user", commonName(client))
		for _, group := range kubeconfig.Groups(client) {
			argv = append(argv, "--group", csvField(group))
		}
	}
	if !forAdministrator || !p.usesOwnFiles() {
		for _, name := range p.Files {
			argv = append(argv, "--kubeconfig", name)
		}
	}
	return engine.Command{Argv: argv}.Line() + p.Flags
}

// csvField quotes a value of --group, which would otherwise be split at its commas.
func csvField(value string) string {
	if !strings.ContainsAny(value, `,"`) {
		return value
	}
	return `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
}

// useContext returns the command of kubectl that makes a context the current one.
func (p *planner) useContext(name string) string {
	argv := []string{"kubectl", "config", "use-context", name}
	if len(p.Files) == 1 && !p.usesOwnFiles() {
		argv = append(argv, "--kubeconfig", p.Files[0])
	}
	return engine.Command{Argv: argv}.Line()
}

// usesOwnFiles reports whether the request is about the files that kubectl reads by default.
func (r Request) usesOwnFiles() bool { return slices.Equal(r.Files, OwnFiles()) }

package external

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/controller"
	"certbook/actions/internal/issue"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// RequestCerts creates signing requests for certificates that cannot be signed on their
// host.
type RequestCerts struct {
	To       string          `yaml:"to" required:"true" examples:"[\"requests/${host.name}\"]" doc:"a directory on the controller for NAME.csr; save the signed certificate next to it as NAME.crt"`
	Before   schema.Duration `yaml:"before" default:"30d" doc:"request certificates that expire within this time"`
	Names    []string        `yaml:"names" examples:"[[apiserver, front-proxy-client]]" doc:"only these certificates; all if not set, or [all]"`
	Force    bool            `yaml:"force" doc:"also request certificates that are not due"`
	Identify bool            `yaml:"identify" doc:"also sign the request with the key of the old certificate; required for a kubelet's certificate that a master signs"`
	Dir      string          `yaml:"dir" default:"/var/lib/certbook/requests" doc:"a directory on the host (0700) for the new private keys"`
}

// Requests is what RequestCerts finds.
type Requests struct {
	Requested []string `expr:"requested" doc:"names of the requested certificates" json:"requested"`
	Unsigned  []string `expr:"unsigned" doc:"those that are not signed yet" json:"unsigned"`
	To        string   `expr:"to" doc:"the directory on the controller" json:"to"`
}

// RequestCertsSpec describes the action request-certs.
func RequestCertsSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &RequestCerts{} },
		Effect:  engine.Prepares,
		Outputs: Requests{},
		Verb:    "request",
		Object:  "certificate",
		Summary: "create signing requests for certificates that cannot be signed on the host",
		Doc: `For each certificate that is due and whose CA's key is not on the host (an
external CA or etcd), the host creates a new private key, which never leaves it,
and a request with the same subject, names, usages and key type as the old
certificate. The requests are copied to the controller as NAME.csr.

Nothing that the cluster uses is changed. An existing request that still matches
is reused, so a certificate that was signed in the meantime stays valid. Sign the
requests (for an external etcd, sign-certs does this on its host; for your own CA,
follow its procedure), save each certificate next to its request as NAME.crt, and
use install-certs to install them.

If another of your hosts signs the requests (sign-certs), identify proves that a
request comes from the node that it names.`,
		Example: `- id: requests
  action: request-certs
  with: {to: "requests/${host.name}"}`,
	}
}

var _ engine.Applier = (*RequestCerts)(nil)

// Check implements engine.Action.
func (a *RequestCerts) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	targets, err := elsewhere(ctx, p, a.Before.Std(), a.Names, a.Force)
	if err != nil {
		return engine.Result{}, err
	}
	have, err := readRequests(ctx, p, a.Dir, targets)
	if err != nil {
		return engine.Result{}, err
	}
	out := Requests{To: a.To}
	res := engine.Result{}
	var returned answers
	if len(targets) > 0 {
		if returned, err = readAnswers(a.To); err != nil {
			return res, err
		}
	}
	for _, t := range targets {
		problem := have.problem(t)
		if problem == "" {
			sent, err := controller.Exchange(a.To).Read(t.Name, ".csr")
			if err != nil {
				return res, err
			}
			if !bytes.Equal(sent, have.files[t.Name]) {
				problem = "the request on the controller is missing or different"
			} else if a.Identify {
				problem, err = a.identified(t, sent)
			}
			if err != nil {
				return res, err
			}
		}
		if problem != "" {
			if _, err := kube.RequestConfig(t.Leaf()); err != nil && have.problem(t) != "" {
				return res, fmt.Errorf("%s: %w", t.Name, err)
			}
			res.Changes = append(res.Changes, engine.Change{Subject: t.Name, Path: t.Path, From: problem, To: "requested"})
			continue
		}
		out.Requested = append(out.Requested, t.Name)
		res.Done = append(res.Done, engine.Change{Subject: t.Name, To: "requested: " + controller.Exchange(a.To).File(t.Name, ".csr")})
		signed, err := returned.to(t.Name, have.public[t.Name])
		if err != nil {
			return res, err
		}
		if len(signed) == 0 {
			out.Unsigned = append(out.Unsigned, t.Name)
		}
	}
	if len(out.Unsigned) > 0 {
		res.Warnings = returned.unused(targets)
	}
	res.Outputs = out
	return res, nil
}

// identitySuffix is the suffix of the file that proves which node a request comes from.
const identitySuffix = ".identity"

// identified says why the controller cannot tell which node a request comes from, or "".
func (a *RequestCerts) identified(t kube.Found, request []byte) (string, error) {
	identity, err := controller.Exchange(a.To).Read(t.Name, identitySuffix)
	if err != nil {
		return "", err
	}
	if _, err := kube.IdentitySigner(request, identity); err != nil {
		return err.Error(), nil
	}
	return "", nil
}

// identify signs the request with the old certificate's key, and
// copies the certificate and the signature to the controller.
func (a *RequestCerts) identify(ctx context.Context, p engine.Probe, t kube.Found, request []byte) error {
	signature, err := issue.SignWithKeyOf(ctx, p, t, request)
	if err != nil {
		return err
	}
	if signature == nil {
		return display.Errorf("%s has no key that can sign the request; %s", t.KeyPath, rejoin)
	}
	return controller.Exchange(a.To).Write(t.Name, identitySuffix, kube.Identity(t.Leaf(), signature))
}

// Apply implements engine.Applier.
func (a *RequestCerts) Apply(ctx context.Context, h engine.Host) error {
	targets, err := elsewhere(ctx, h, a.Before.Std(), a.Names, a.Force)
	if err != nil {
		return err
	}
	have, err := readRequests(ctx, h, a.Dir, targets)
	if err != nil {
		return err
	}
	for _, t := range targets {
		if have.problem(t) == "" {
			continue
		}
		config, err := kube.RequestConfig(t.Leaf())
		if err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
		key, err := kube.RequestKeyArgs(t.Leaf())
		if err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
		request := engine.Script("create a key and a request with openssl", requestScript, append([]string{h.Path(a.Dir), t.Name}, key...)...)
		request.Stdin = config
		if _, err := h.Exec(ctx, request); err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
	}
	if have, err = readRequests(ctx, h, a.Dir, targets); err != nil {
		return err
	}
	for _, t := range targets {
		if problem := have.problem(t); problem != "" {
			return fmt.Errorf("%s: the new request is wrong: %s", t.Name, problem)
		}
		if err := controller.Exchange(a.To).Write(t.Name, ".csr", have.files[t.Name]); err != nil {
			return err
		}
		if a.Identify {
			if err := a.identify(ctx, h, t, have.files[t.Name]); err != nil {
				return fmt.Errorf("%s: %w", t.Name, err)
			}
		}
	}
	return nil
}

// elsewhere lists the certificates that are due, but cannot be signed on the host.
func elsewhere(ctx context.Context, p engine.Probe, before time.Duration, names []string, force bool) ([]kube.Found, error) {
	layout, now, err := node.SurveyNow(ctx, p)
	if err != nil {
		return nil, err
	}
	var list []kube.Found
	var known, problems []string
	for _, f := range kube.Inventory(layout, nil) {
		if !f.External || f.Kind == kube.KindCA {
			continue
		}
		known = append(known, f.Name)
		if !kube.Among(names, f.Name) {
			continue
		}
		switch s := f.State(now, before); {
		case s == kube.Missing && f.Optional || s == kube.OK && !force || s == kube.Unused:
		case f.Leaf() == nil:
			problems = append(problems, display.Message("%s: %s: %s; without the old certificate, its subject and names are unknown", f.Name, f.Path, f.Reason))
		default:
			list = append(list, f)
		}
	}
	for _, n := range names {
		if n != "all" && !slices.Contains(known, n) {
			problems = append(problems, fmt.Sprintf("names: this host has no certificate %q that must be signed elsewhere%s", n, schema.Suggest(n, known)))
		}
	}
	if len(problems) > 0 {
		return nil, fmt.Errorf("%s", strings.Join(problems, "; "))
	}
	return list, nil
}

// requests has the requests on a host, by name.
type requests struct {
	files  map[string][]byte
	public map[string][]byte // of their keys, as SubjectPublicKeyInfo
}

func readRequests(ctx context.Context, p engine.Probe, dir string, targets []kube.Found) (requests, error) {
	r := requests{files: map[string][]byte{}, public: map[string][]byte{}}
	if len(targets) == 0 {
		return r, nil
	}
	var files, keys []string
	for _, t := range targets {
		files = append(files, path.Join(dir, t.Name+".csr"))
		keys = append(keys, path.Join(dir, t.Name+".key"))
	}
	list, err := p.ReadFiles(ctx, files...)
	if err != nil {
		return r, fmt.Errorf("requests: %w", err)
	}
	for _, f := range list {
		if f.Err != "" {
			return r, fmt.Errorf("%s: %s", f.Path, f.Err)
		}
		r.files[strings.TrimSuffix(path.Base(f.Path), ".csr")] = f.Data
	}
	public, err := p.PublicKeys(ctx, keys...)
	if err != nil {
		return r, fmt.Errorf("keys of the requests: %w", err)
	}
	for i, t := range targets {
		r.public[t.Name] = public[keys[i]]
	}
	return r, nil
}

// problem says why there is no valid request for a certificate, or "".
func (r requests) problem(f kube.Found) string {
	data, ok := r.files[f.Name]
	if !ok {
		return "no request"
	}
	req, err := kube.ParseRequest(data)
	if err != nil {
		return err.Error()
	}
	if err := kube.SameRequest(req, f.Leaf()); err != nil {
		return "the request is for another certificate: " + err.Error()
	}
	switch key := r.public[f.Name]; {
	case !bytes.Equal(req.RawSubjectPublicKeyInfo, key):
		return "the private key of the request is missing"
	case bytes.Equal(f.Leaf().RawSubjectPublicKeyInfo, key):
		return "the request belongs to the current certificate"
	}
	return ""
}

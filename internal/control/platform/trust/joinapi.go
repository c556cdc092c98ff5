package trust

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/control/state/certs"
	"andon/internal/lib/credential"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) joinRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.CreateJoinToken, c.createJoinToken),
		core.Handle(ops.ListJoinTokens, c.listJoinTokens),
		core.Handle(ops.RevokeJoinToken, c.revokeJoinToken),
		core.Handle(ops.ListCredentials, c.listCredentials),
		core.HandleBody(ops.RevokeCredential, c.revokeCredential),
		core.Handle(ops.JoinGateway, c.joinGateway),
	}
}

func (c *Service) viewJoinToken(s *state.State, t *certs.JoinToken, now time.Time) api.JoinToken {
	v := api.JoinToken{ID: t.ID, Gateway: t.Gateway, State: "open", Control: t.Control, Hosts: append([]string{}, t.Hosts...),
		ExpiresAt: t.ExpiresAt, CreatedAt: t.Created, CreatedBy: t.By, Used: t.Used}
	if t.Hash == c.secretHash() && t.Revoked.IsZero() {
		return v
	}
	if err := t.Open(now); err != nil {
		v.State = strings.TrimPrefix(api.AsProblem(err).Code, "join_token_")
	} else if cr := s.Join.Credentials[t.Gateway]; cr.Active() {
		v.Replaces = cr.ID
	}
	return v
}

// checkNewJoinToken checks a request for a join token and fills in defaults.
func checkNewJoinToken(b *api.NewJoinToken, cl *core.Call, j *core.Joining) error {
	if b.Gateway == "" {
		return api.BadField("gateway", "A join token needs the name of the gateway that will use it.")
	}
	if !credential.NameValid(b.Gateway) {
		return api.BadField("gateway", strconv.Quote(api.Short(b.Gateway))+" is not a valid gateway name.", "1 to 64 letters, digits, - and _")
	}
	if order.Reserved(b.Gateway) {
		return api.BadField("gateway", strconv.Quote(b.Gateway)+" is reserved for the control plane. Choose another gateway name.")
	}
	b.For = cmp.Or(b.For, correction.Duration(defaultJoinToken))
	if d := time.Duration(b.For); d < minJoinToken || d > maxJoinToken {
		return api.BadField("for", "A join token cannot be valid for "+b.For.String()+". Choose a lifetime between 1 minute and 7 days.", "1m to 7d")
	}
	if b.Control == "" {
		if b.Control = j.Control; b.Control == "" {
			b.Control = "https://" + cl.R.Host
		}
	}
	if u, err := url.Parse(b.Control); err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.Path != "" || u.RawQuery != "" || u.Fragment != "" || len(b.Control) > 300 {
		return api.BadField("control", strconv.Quote(api.Short(b.Control))+" is not a valid control plane URL. Use https:// with a host and port, and no path.", "https://host:port")
	}
	if len(b.Hosts) > maxJoinHosts {
		return api.BadField("hosts", fmt.Sprintf("The gateway's certificate cannot have %d host names. List at most %d.", len(b.Hosts), maxJoinHosts))
	}
	for i, h := range b.Hosts {
		if !hostValid(h) {
			return api.BadField(fmt.Sprintf("hosts[%d]", i), strconv.Quote(api.Short(h))+" is not a valid host name or IP address.", "gw.example.com", "10.0.0.5")
		}
	}
	return nil
}

// hostValid reports whether h is an IP address or a DNS name without wildcards.
func hostValid(h string) bool {
	if net.ParseIP(h) != nil {
		return true
	}
	for _, label := range strings.Split(h, ".") {
		if !credential.NameValid(label) || strings.HasPrefix(label, "-") || strings.HasSuffix(label, "-") || strings.Contains(label, "_") {
			return false
		}
	}
	return len(h) <= 253
}

// joining returns what is needed for joining, or why gateways cannot join.
func (c *Service) joining() (*core.Joining, error) {
	j := c.Cfg.Joining
	switch {
	case j == nil:
		return nil, api.NewProblem("join_unavailable", "Gateways cannot join with a token, because this control plane has no certificate authority.")
	case j.Refused != "":
		return nil, api.NewProblem("join_unavailable", j.Refused)
	case j.Pin() == "":
		return nil, api.NewProblem("join_unavailable", "Gateways cannot join, because they need TLS to verify the control plane. Set control.tls in the configuration.")
	}
	return j, nil
}

// refuseTokenOnExternalBus explains that a one-time token cannot give a gateway access to external NATS servers.
func refuseTokenOnExternalBus() error {
	return api.NewProblem("join_unavailable", "The control plane uses an external NATS server, which has its own accounts, so one-time join tokens do not work. Give the gateway an account there, and either gateway.trust or the current control.join_secret.")
}

func (c *Service) createJoinToken(cl *core.Call) (api.JoinToken, error) {
	if err := cl.StepUp("create a join token for a gateway"); err != nil {
		return api.JoinToken{}, err
	}
	b, err := core.Decode[api.NewJoinToken](cl)
	if err != nil {
		return api.JoinToken{}, err
	}
	j, err := c.joining()
	if err != nil {
		return api.JoinToken{}, err
	}
	if j.HasExternalBus {
		return api.JoinToken{}, refuseTokenOnExternalBus()
	}
	if err := checkNewJoinToken(&b, cl, j); err != nil {
		return api.JoinToken{}, err
	}
	if c.IsLocalGateway(b.Gateway) {
		return api.JoinToken{}, api.BadField("gateway", "Gateway "+b.Gateway+" runs in the same process as the control plane, so it needs no join token.")
	}
	t := credential.NewToken(b.Control, j.Pin(), b.Gateway)
	text, err := t.Text()
	if err != nil {
		return api.JoinToken{}, err
	}
	id := ""
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		n := slicesx.Count(s.Join.TokenList, func(t *certs.JoinToken) bool { return t.Open(now) == nil })
		if n >= maxJoinTokens {
			return nil, api.NewProblem("too_many_tokens", fmt.Sprintf("There are already %d unused join tokens, which is the limit. Revoke those that you do not need.", n))
		}
		id = nextTokenID(s)
		return []core.Draft{{Kind: entry.TypeJoinToken, Body: entry.JoinBody{
			ID:        id,
			Gateway:   b.Gateway,
			Hash:      t.Hash(),
			Control:   b.Control,
			Hosts:     b.Hosts,
			ExpiresAt: now.Add(time.Duration(b.For)).UTC(),
		}}}, nil
	})
	if err != nil {
		return api.JoinToken{}, err
	}
	v := c.readJoinToken(id)
	v.Token = text
	return v, nil
}

func (c *Service) listJoinTokens(cl *core.Call) (api.JoinTokenList, error) {
	list := api.JoinTokenList{Tokens: []api.JoinToken{}}
	_, err := c.joining()
	if problem, ok := errors.AsType[*api.Problem](err); ok {
		list.Unavailable = problem.Detail
	}
	c.View(func(s *state.State) {
		latest := s.Join.TokenList
		for _, t := range latest[max(0, len(latest)-maxJoinTokens):] {
			list.Tokens = append(list.Tokens, c.viewJoinToken(s, t, c.Cfg.Now()))
		}
	})
	return list, nil
}

func (c *Service) revokeJoinToken(cl *core.Call) (api.JoinToken, error) {
	reason := cl.R.URL.Query().Get("reason")
	if err := api.ReasonGiven(reason); err != nil {
		return api.JoinToken{}, err
	}
	id := cl.R.PathValue("id")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		t := s.Join.Tokens[id]
		switch {
		case t == nil:
			return nil, api.NewProblem("not_found", "There is no join token "+strconv.Quote(api.Short(id))+". To see all join tokens: andon gateways join-tokens list")
		case !t.Revoked.IsZero():
			return nil, nil
		case t.Used != "":
			return nil, api.NewProblem("join_token_used", "Join token "+id+" was already used by gateway "+t.Gateway+". Revoke the gateway's access instead: andon gateways revoke "+t.Gateway)
		}
		return []core.Draft{{Kind: entry.TypeJoinRevoked, Body: entry.RevokedBody{ID: id, Reason: reason}}}, nil
	})
	if err != nil {
		return api.JoinToken{}, err
	}
	return c.readJoinToken(id), nil
}

func viewCredential(cr *certs.Credential, now time.Time) api.Credential {
	v := api.Credential{ID: cr.ID, Gateway: cr.Gateway, State: "active", Key: cr.Key, Token: cr.Token, Hosts: append([]string{}, cr.Hosts...),
		IssuedAt: cr.Issued, RenewedAt: cr.Renewed, ExpiresAt: cr.ExpiresAt, RevokedAt: cr.Revoked, RevokedBy: cr.By, Reason: cr.Reason}
	switch {
	case !cr.Active():
		v.State = "revoked"
	case now.After(cr.ExpiresAt):
		v.State = "expired"
	}
	return v
}

func (c *Service) listCredentials(cl *core.Call) (api.CredentialList, error) {
	q := cl.Query()
	limit := q.Number("limit", 100)
	after, err := q.After("cr-")
	if err != nil {
		return api.CredentialList{}, err
	}
	list := api.CredentialList{Credentials: []api.Credential{}}
	c.View(func(s *state.State) {
		all := s.Join.CredList
		numbers := &s.Join.CredNumbers
		after = numbers.Place(after)
		for _, cr := range all[min(after, len(all)):min(after+limit, len(all))] {
			list.Credentials = append(list.Credentials, viewCredential(cr, c.Cfg.Now()))
		}
		if after+limit < len(all) {
			list.Next = "cr-" + strconv.Itoa(numbers.Number(after+limit))
		}
	})
	return list, nil
}

// revokeCredential revokes a gateway's access: its connections end, it gets no new lease, and its
// models follow their on_stale setting once its lease has run out. Open join tokens for its
// name are revoked, too.
func (c *Service) revokeCredential(cl *core.Call, b api.Lift) (api.Credential, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.Credential{}, err
	}
	name := cl.R.PathValue("name")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		var drafts []core.Draft
		cr := s.Join.Credentials[name]
		if cr.Active() {
			drafts = append(drafts, core.Draft{Kind: entry.TypeCredRevoked, Body: entry.CredRevokedBody{ID: cr.ID, Gateway: name, Reason: b.Reason}})
		}
		for _, t := range s.Join.TokenList {
			if t.Gateway == name && t.Open(now) == nil {
				drafts = append(drafts, core.Draft{Kind: entry.TypeJoinRevoked, Body: entry.RevokedBody{ID: t.ID, Reason: b.Reason}})
			}
		}
		if cr == nil && len(drafts) == 0 {
			p := api.NewProblem("not_found", "Gateway "+strconv.Quote(api.Short(name))+" has no credential of its own to revoke.")
			p.Hint = "If the gateway uses the shared token, change control.token. " + ops.ListCredentials.Spec.Pattern() + " lists the gateways that have their own credentials."
			return nil, p
		}
		return drafts, nil
	})
	if err != nil {
		return api.Credential{}, err
	}
	if j := c.Cfg.Joining; j != nil && j.Disconnect != nil {
		j.Disconnect(name)
	}
	v, exists := core.ReadPair(c.Core, func(s *state.State) (api.Credential, bool) {
		cr := s.Join.Credentials[name]
		if cr == nil {
			return api.Credential{}, false
		}
		return viewCredential(cr, c.Cfg.Now()), true
	})
	if !exists { // Only join tokens were revoked.
		cl.Status = http.StatusNoContent
	}
	return v, nil
}

// joinGateway lets a gateway join. A token works once, but a repeated request with the same
// key gets the same answer until the token expires, since an answer can be lost.
func (c *Service) joinGateway(cl *core.Call) (credential.Grant, error) {
	cl.R.Body = http.MaxBytesReader(cl.W, cl.R.Body, 64<<10)
	b, err := core.Decode[api.Join](cl)
	if err != nil {
		return credential.Grant{}, err
	}
	j, err := c.joining()
	if err != nil {
		return credential.Grant{}, err
	}
	if !credential.NameValid(b.Gateway) {
		return credential.Grant{}, api.BadField("gateway", "The gateway name is not valid.", "1 to 64 letters, digits, - and _")
	}
	csr, err := credential.ReadRequest(b.Request)
	if err != nil {
		return credential.Grant{}, api.BadField("request", err.Error())
	}
	sum := sha256.Sum256([]byte(b.Secret))
	hash := hex.EncodeToString(sum[:]) // the map is searched by hash, so its timing reveals nothing about tokens
	if err := c.notTooOften(cl, &c.operators.Logins.Joins, c.operators.Logins.Source(cl.R)); err != nil {
		return credential.Grant{}, err
	}
	var grant credential.Grant
	if hash == c.secretHash() {
		grant, err = c.joinWithSecret(cl, j, b.Gateway, csr)
	} else {
		grant, err = c.joinWithToken(cl, j, b.Gateway, hash, csr)
	}
	if err != nil {
		if p := api.AsProblem(err); c.Complaints.First(p.Detail) {
			c.Log.Warn("a gateway could not join", "gateway", b.Gateway, "from", cl.R.RemoteAddr, "code", p.Code, "error", p.Detail)
		}
		return credential.Grant{}, err
	}
	if j.Disconnect != nil {
		j.Disconnect(b.Gateway) // ends connections with the previous credential
	}
	c.Log.Info("a gateway has joined", "gateway", b.Gateway, "credential", grant.Credential, "from", cl.R.RemoteAddr)
	return grant, nil
}

// joinWithToken exchanges the one-time token with this hash for a credential.
func (c *Service) joinWithToken(cl *core.Call, j *core.Joining, name, hash string, csr *x509.CertificateRequest) (grant credential.Grant, err error) {
	if j.HasExternalBus {
		return grant, refuseTokenOnExternalBus()
	}
	key := credential.KeyPrint(csr.RawSubjectPublicKeyInfo)
	_, err = c.Execute(cl.R.Context(), core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		t := s.Join.Hashes[hash]
		if t == nil {
			return nil, api.NewProblem("join_token_unknown", "This control plane did not issue this join token. Create a new token: andon gateways join-tokens create --gateway "+name)
		}
		if t.Gateway != name && !t.Reusable() {
			return nil, api.NewProblem("join_token_other", "Join token "+t.ID+" is for gateway "+t.Gateway+", not for "+name+". Rename the gateway, or create a token for its name.")
		}
		cr := s.Join.Credentials[name]
		again := t.Used != "" && cr.Active() && cr.ID == t.Used && cr.Key == key && now.Before(t.ExpiresAt)
		if err := t.Open(now); err != nil && !again {
			return nil, err
		}
		id := t.Used
		if !again {
			id = "cr-" + strconv.Itoa(s.Join.CredNumbers.Number(len(s.Join.CredList)+1))
		}
		ca := j.Issuer(s, now, func(string) bool { return true }) // the answer contains the new CA as well
		chain, leaf, err := ca.Issue(credential.Identity{Role: credential.RoleGateway, Name: name, ID: id}, csr.PublicKey, t.Hosts)
		if err != nil {
			return nil, err
		}
		grant = c.grant(j, ca, t.Control, name, id, chain)
		if again {
			return nil, nil
		}
		var drafts []core.Draft
		if cr.Active() {
			drafts = append(drafts, core.Draft{Kind: entry.TypeCredRevoked, Body: entry.CredRevokedBody{ID: cr.ID, Gateway: name, Reason: "replaced by " + id}})
		}
		return append(drafts, core.Draft{Kind: entry.TypeCredIssued, Body: entry.IssuedBody{ID: id, Gateway: name, Token: t.ID, Key: key, ExpiresAt: leaf.NotAfter.UTC(), Authority: credential.Fingerprint(ca.Certificate())}}), nil
	})
	return grant, err
}

// grant returns everything that a joined gateway needs.
func (c *Service) grant(j *core.Joining, ca *credential.CA, control, gateway, id string, chain []byte) credential.Grant {
	g := credential.Grant{Gateway: gateway, Credential: id, Certificate: string(chain), CA: string(ca.PEM()), Authorities: string(j.CA.PEM()), Control: control,
		EmergencyTrust: j.EmergencyTrust, Lease: correction.Duration(c.Cfg.Lease).String(), PseudonymKey: j.PseudonymKey}
	if c.Cfg.Pseudonyms != nil {
		g.Pseudonyms = c.Cfg.Pseudonyms.Key()
	}
	for _, n := range c.Cfg.Nodes() {
		g.Nodes = append(g.Nodes, order.Node{API: n.Address, Bus: n.Bus})
	}
	if j.Trust != nil {
		g.Trust = j.Trust()
	}
	if len(g.Trust) == 0 {
		g.Trust = []string{c.OrderKey().String()}
	}
	if host, port, err := net.SplitHostPort(j.Bus); err == nil {
		if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
			if u, err := url.Parse(control); err == nil {
				host = u.Hostname()
			}
		}
		g.Bus = "tls://" + net.JoinHostPort(host, port)
	}
	return g
}

// readJoinToken returns a join token that is known to exist, without its secret.
func (c *Service) readJoinToken(id string) api.JoinToken {
	return core.Read(c.Core, func(s *state.State) api.JoinToken {
		return c.viewJoinToken(s, s.Join.Tokens[id], c.Cfg.Now())
	})
}

package operators

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"net/netip"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/ops"
)

const (
	linkPrefix = "ol_"
	linkFor    = 5 * time.Minute
	mostLinks  = 1000 // unused ones at the same time
)

// link opens a session in a browser, without a password. It is only kept in memory.
type link struct {
	operator string
	until    time.Time // zero: as long as the control plane runs
	local    bool      // only for browsers on this machine
	many     bool      // works more than once
}

type links struct {
	mu  sync.Mutex
	all map[string]link // by the hash of their secret
}

func (c *Service) linkRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.CreateLoginLink, c.createLoginLink),
	}
}

// add returns the secret of a new link; "" if there are too many.
func (l *links) add(k link, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.all, func(_ string, old link) bool { return !old.until.IsZero() && !now.Before(old.until) })
	if len(l.all) >= mostLinks {
		return ""
	}
	if l.all == nil {
		l.all = map[string]link{}
	}
	text, hash := Secret(linkPrefix)
	l.all[hash] = k
	return text
}

// take returns the link with a secret. Unless it works more than once, nobody else gets it.
func (l *links) take(secret string, now time.Time, here bool) (link, bool) {
	sum := sha256.Sum256([]byte(secret))
	hash := hex.EncodeToString(sum[:])
	l.mu.Lock()
	defer l.mu.Unlock()
	k, ok := l.all[hash]
	if !ok || !k.until.IsZero() && !now.Before(k.until) || k.local && !here {
		return link{}, false
	}
	if !k.many {
		delete(l.all, hash)
	}
	return k, true
}

// LocalLink returns the secret of a link for a browser on this machine, which logs it in as the
// operator with a name. With many it works more than once, until the control plane stops.
func (c *Service) LocalLink(name string, many bool) string {
	op := core.Read(c.Core, func(s *state.State) *state.Operator {
		return OperatorNamed(s, name)
	})
	if op == nil {
		return ""
	}
	return c.links.add(link{operator: op.ID, local: true, many: many}, c.Cfg.Now())
}

// createLoginLink makes a link that logs one browser in as the caller.
func (c *Service) createLoginLink(cl *core.Call) (api.LoginLink, error) {
	if err := cl.NotByToken("create a login link"); err != nil {
		return api.LoginLink{}, err
	}
	until := c.Cfg.Now().Add(linkFor)
	secret := c.links.add(link{operator: cl.Op.ID, until: until}, c.Cfg.Now())
	if secret == "" {
		return api.LoginLink{}, api.NewProblem("too_many_attempts", "There are too many unused login links. Try again in five minutes, when they have expired.")
	}
	return api.LoginLink{Link: secret, Path: "/login?link=" + secret, ExpiresAt: until.UTC()}, nil
}

// fromLink opens a session for the operator of a link.
func (c *Service) fromLink(cl *core.Call, secret string) (api.Session, error) {
	at, err := netip.ParseAddrPort(cl.R.RemoteAddr)
	here := err == nil && at.Addr().Unmap().IsLoopback() && len(cl.R.Header.Values("X-Forwarded-For")) == 0
	k, ok := c.links.take(secret, c.Cfg.Now(), here)
	if !ok {
		return api.Session{}, api.NewProblem("login_failed", "This login link was already used, has expired, or works only on the machine that runs Andon. Create a new link: andon auth login --web")
	}
	return c.openSession(cl.R.Context(), entry.MethodLink, func(s *state.State, now time.Time) (string, time.Time, []core.Draft, error) {
		if !s.Operators[k.operator].Active() {
			return "", now, nil, loginFailed()
		}
		return k.operator, time.Time{}, nil, nil // a link does not confirm who opens it
	})
}

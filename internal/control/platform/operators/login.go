package operators

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/people"
	"andon/internal/ops"
)

// deviceNote identifies a device that has logged in before. It gives no access, but its
// failed attempts are counted separately.
type deviceNote struct {
	Operator string    `json:"o"`
	Nonce    string    `json:"n"`
	Until    time.Time `json:"u"`
}

const (
	DevicePurpose = "device"
	deviceFor     = 90 * 24 * time.Hour
)

func (c *Service) loginRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.LogIn, c.logIn),
	}
}

// logIn logs an operator in. A browser gets the session's token as a cookie instead.
func (c *Service) logIn(cl *core.Call, b api.LogIn) (api.Session, error) {
	if b.Cookie {
		if err := c.Logins.csrf.Check(cl.R); err != nil {
			return api.Session{}, api.NewProblem("cross_origin", "Another site cannot request a session cookie. Log in on Andon's own login page.")
		}
	}
	session, err := c.fromCredentials(cl, &b)
	if err != nil {
		return api.Session{}, err
	}
	if b.Cookie {
		c.Logins.setCookie(cl, SessionCookie, session.Token, session.ExpiresAt.Sub(c.EarliestNow()), http.SameSiteStrictMode)
		session.Token = ""
	}
	return session, nil
}

// fromCredentials opens a session with a passkey, a link, a grant or a password. The request must have only one of them.
func (c *Service) fromCredentials(cl *core.Call, b *api.LogIn) (api.Session, error) {
	switch {
	case b.Passkey != nil && b.Name+b.Password+b.Device+b.Grant+b.Verifier+b.Link != "":
		return api.Session{}, api.BadField("passkey", "A login with a passkey takes no name, password, link or grant.")
	case b.Passkey != nil, c.isPasskeyGrant(b.Grant) && b.Name+b.Password+b.Device+b.Link == "":
		return c.logInWithPasskey(cl, b)
	case b.Link != "" && b.Name+b.Password+b.Device+b.Grant+b.Verifier == "":
		return c.fromLink(cl, b.Link)
	case b.Link != "":
		return api.Session{}, api.BadField("link", "Log in either with a link, or with a name and password, but not both.")
	case b.Grant != "" && b.Name+b.Password+b.Device == "":
		return c.fromGrant(cl, b.Grant, b.Verifier)
	case b.Grant != "" || b.Verifier != "":
		return api.Session{}, api.BadField("grant", "Log in either with grant and verifier (single sign-on), or with name and password, but not both.")
	case b.Name == "" || len(b.Name) > 200:
		return api.Session{}, api.BadField("name", "Enter your account name (1 to 200 bytes).")
	case b.Password == "" || len(b.Password) > people.MaxPasswordBytes:
		return api.Session{}, api.BadField("password", "Enter your password (1 to "+strconv.Itoa(people.MaxPasswordBytes)+" bytes).")
	}
	return c.fromPassword(cl, b)
}

// fromPassword opens a session with a name and a password, and gives the device a note by which it is recognized.
func (c *Service) fromPassword(cl *core.Call, b *api.LogIn) (api.Session, error) {
	name := core.Read(c.Core, func(s *state.State) string { return resolveAccountName(s, b.Name) })
	id, verifier := core.ReadPair(c.Core, func(s *state.State) (id, verifier string) {
		op := OperatorNamed(s, name)
		if op == nil {
			return "", ""
		}
		return op.ID, op.Verifier
	})
	var note deviceNote
	now := c.LatestNow()
	if !c.Logins.open(DevicePurpose, b.Device, &note) || note.Operator != id || id == "" || !now.Before(note.Until) {
		note = deviceNote{}
	}
	source := c.Logins.Source(cl.R)
	who := attempt{
		account:  strings.ToLower(name),
		id:       id,
		verifier: verifier,
		source:   source,
		device:   note.Nonce,
		known:    note.Nonce != "" || id != "" && c.Logins.knows(id, source),
	}
	if err := c.tryPassword(cl, who, b.Password); err != nil {
		return api.Session{}, err
	}
	c.Logins.remember(id, source)
	session, err := c.openSession(cl.R.Context(), entry.MethodPassword, func(s *state.State, now time.Time) (string, time.Time, []core.Draft, error) {
		op := s.Operators[id]
		if !op.Active() || op.Verifier != verifier {
			return "", now, nil, loginFailed() // the password changed or the account ended in the meantime
		}
		if c.Cfg.RequirePasskey && op.Passkeys > 0 {
			return "", now, nil, requirePasskeyLogin()
		}
		return id, now, nil, nil
	})
	if err != nil {
		return api.Session{}, err
	}
	if note.Nonce == "" {
		note = deviceNote{Operator: id, Nonce: rand.Text()}
	}
	note.Until = now.Add(deviceFor)
	session.Device = c.Logins.Seal(DevicePurpose, note)
	return session, nil
}

// loginFailed returns the same error for every cause, including an unknown account.
func loginFailed() *api.Problem {
	p := api.NewProblem("login_failed", "The name or password is incorrect, or this account does not use a password.")
	p.Hint = "If you lost your password, ask an administrator. If you use single sign-on, log in without a name: andon auth login"
	return p
}

// attempt is an attempt to log in with a password.
type attempt struct {
	account  string // name as it was typed
	id       string // of the operator; "": unknown name
	verifier string // of the password; "": no password is set
	source   string // address that it comes from
	device   string // nonce of a device that the account has logged in from before
	cred     string // credential of a caller who is already logged in
	known    bool
}

// key identifies who is delayed after failures.
func (a *attempt) key() string {
	switch {
	case a.cred != "":
		return "c " + a.cred
	case a.device != "":
		return "d " + a.device
	}
	return "a " + a.source + " " + a.account
}

// tryPassword verifies a password. Memory is bounded, failures cause delays, and it takes
// equally long whether the account exists or not.
func (c *Service) tryPassword(cl *core.Call, a attempt, password string) error {
	now := c.Cfg.Now()
	wait := c.Logins.byName.Try(a.key(), now)
	bySource := !a.known && a.cred == ""
	if wait == 0 && bySource {
		if wait = c.Logins.bySource.Try(a.source, now); wait > 0 {
			c.Logins.byName.Reset(a.key())
		}
	}
	if wait > 0 {
		return c.tooMany(cl, wait, "There were too many failed login attempts from your address. Try again in "+core.Seconds(wait)+"s.")
	}
	judged := func(right bool) {
		if right {
			c.Logins.byName.Clear(a.key())
		} else {
			c.Logins.byName.Reset(a.key())
		}
		if bySource {
			c.Logins.bySource.Reset(a.source)
		}
	}
	release := c.Logins.lane(cl.R.Context(), a.known || a.cred != "")
	if release == nil {
		judged(false) // the password was not checked
		return c.tooMany(cl, laneWait, "Too many logins are in progress. Try again shortly. Existing login sessions and tokens still work.")
	}
	defer release()
	hash := cmp.Or(c.Logins.file.password(a.verifier), c.Logins.decoy)
	right, err := people.Verify(hash, password)
	if err != nil || !right || a.verifier == "" {
		who := a.id
		if who == "" {
			who = "unknown" // the typed name may be a password
		}
		c.Metrics.Logins.WithLabelValues("failed").Inc()
		c.Log.Warn("rejected an incorrect password", "operator", who, "source", a.source, "error", err)
		return loginFailed()
	}
	judged(true)
	c.Metrics.Logins.WithLabelValues("done").Inc()
	if people.Outdated(hash, c.Logins.hashing) {
		if err := c.Logins.file.set(a.verifier, people.Hash(password, c.Logins.hashing, newSalt())); err != nil {
			c.Log.Warn("cannot upgrade a password hash; the old hash stays valid", "operator", a.id, "error", err)
		}
	}
	return nil
}

func (c *Service) tooMany(cl *core.Call, wait time.Duration, detail string) error {
	cl.W.Header().Set("Retry-After", core.Seconds(wait))
	p := api.NewProblem("too_many_attempts", detail)
	p.Retry = true
	return p
}

func newSalt() []byte {
	salt := make([]byte, people.SaltBytes)
	rand.Read(salt)
	return salt
}

// openSession opens a session for the operator that decide returns, in one transaction with
// decide's drafts. proved is when the person last confirmed their identity.
func (c *Service) openSession(ctx context.Context, method string, decide func(s *state.State, now time.Time) (id string, proved time.Time, before []core.Draft, err error)) (api.Session, error) {
	token, hash := Secret(SessionPrefix)
	id := ""
	_, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		who, proved, drafts, err := decide(s, now)
		if err != nil {
			return nil, err
		}
		if drafts, err = lastSessions(s, drafts, who); err != nil {
			return nil, err
		}
		expires := now.Add(c.Logins.span.Absolute)
		if method == entry.MethodLink && !s.Operators[who].Own() {
			// Otherwise links could keep an account alive without another check of its groups at the identity provider.
			if expires = lastSessionEnd(s, who); !expires.After(now) {
				return nil, api.NewProblem("login_failed", "The login session that created this link has ended. Log in with single sign-on instead.")
			}
		}
		id = "s-" + strconv.Itoa(s.People.NSessions+1)
		return append(drafts, core.Draft{Kind: entry.TypeSession, Body: entry.SessionBody{ID: id, Operator: who, Method: method, Token: hash, ExpiresAt: expires, ProvedAt: proved}}), nil
	})
	if err != nil {
		return api.Session{}, err
	}
	c.Logins.file.touch(id, c.Cfg.Now())
	return core.ReadPair(c.Core, func(s *state.State) (api.Session, error) {
		v, ok := c.viewSession(s, id, id)
		if !ok {
			return v, api.NewProblem("unauthenticated", "The new login session was ended before it could be used. Log in again.")
		}
		v.Token = token
		return v, nil
	})
}

// lastSessionEnd returns when the last of an operator's sessions expires.
func lastSessionEnd(s *state.State, who string) (end time.Time) {
	for _, k := range s.People.ByID {
		if k.Kind == entry.KindSession && k.Owner == who && k.Expires.After(end) {
			end = k.Expires
		}
	}
	return end
}

// lastSessions drafts the end of an operator's oldest session if there would be too many.
func lastSessions(s *state.State, drafts []core.Draft, who string) ([]core.Draft, error) {
	n, oldest := 0, 0
	for _, k := range s.People.ByID {
		if k.Kind == entry.KindSession && k.Owner == who {
			if i := state.Number(k.ID, "s-"); oldest == 0 || i < oldest {
				oldest = i
			}
			n++
		}
	}
	if n >= MaxSessions {
		drafts = append(drafts, core.Draft{Kind: entry.TypeSessionEnded, Body: entry.SessionEndedBody{ID: "s-" + strconv.Itoa(oldest), Why: "replaced"}})
	}
	return drafts, nil
}

// Package issuer is a simulated OpenID Connect provider for development, demonstrations and
// tests. Anyone can log in as one of its people, without a password.
//
// It is strict wherever a client can make a mistake: redirect address, PKCE with S256, single
// use of a code within a minute, and the client's secret. On request it issues invalid tokens:
// GET or POST /_sim/mode sets what is wrong with further tokens (see Modes), and how far its
// clock is off. It supports discovery, JWKS, the authorization code flow and the device
// authorization grant (RFC 8628).
//
// An Issuer is safe for concurrent use. The number of codes, device logins and access tokens
// that it keeps is limited.
package issuer

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"andon/internal/lib/netx"
)

// Config configures an Issuer. The zero value is usable.
type Config struct {
	Listen string // host:port; default a free port on 127.0.0.1
	Client string // id of its only client; default "andon"
	Secret string // secret of that client; default "issuer-secret"
	People []Person
	Logger *slog.Logger     // nil: no log
	Now    func() time.Time // default time.Now

	Network netx.Network // default: the operating system's
}

// Person is a person who can log in.
type Person struct {
	Name    string   // to choose at login: ?user=NAME, or in the form
	Subject string   // default: "sub-" and the name
	Groups  []string // for the claims groups and realm_access.roles
}

// DefaultPeople are the people of `andon serve sim issuer`.
var DefaultPeople = []Person{
	{Name: "ann", Groups: []string{"andon-administrators"}},
	{Name: "bea", Groups: []string{"andon-commanders", "andon-approvers"}},
	{Name: "cem", Groups: []string{"andon-responders"}},
	{Name: "dan", Groups: []string{"andon-viewers"}},
	{Name: "eve", Groups: []string{"visitors"}},
}

// Issuer is a simulated OpenID Connect provider.
type Issuer struct {
	cfg      Config
	key      *ecdsa.PrivateKey
	other    *ecdsa.PrivateKey // a key that it does not publish
	server   *http.Server
	listener net.Listener
	done     chan struct{}

	mu      sync.Mutex
	people  map[string]Person
	mode    string
	skew    time.Duration
	codes   map[string]*code
	devices map[string]*device // by device code
	tokens  map[string]string  // access tokens, with the names of their people
}

// room is the maximum number of codes, of device logins and of access tokens.
const room = 10000

// New returns an Issuer with new keys.
func New(cfg Config) (*Issuer, error) {
	cfg.Listen = cmp.Or(cfg.Listen, "127.0.0.1:0")
	cfg.Client = cmp.Or(cfg.Client, "andon")
	cfg.Secret = cmp.Or(cfg.Secret, "issuer-secret")
	if cfg.People == nil {
		cfg.People = DefaultPeople
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	i := &Issuer{cfg: cfg, people: map[string]Person{}, codes: map[string]*code{}, devices: map[string]*device{}, tokens: map[string]string{}, done: make(chan struct{})}
	for _, p := range cfg.People {
		i.Put(p)
	}
	var err error
	if i.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err == nil {
		i.other, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	}
	if err != nil {
		return nil, fmt.Errorf("new issuer: %w", err)
	}
	return i, nil
}

// Put adds a person, or replaces the one with the same name.
func (i *Issuer) Put(p Person) {
	p.Subject = cmp.Or(p.Subject, "sub-"+p.Name)
	i.mu.Lock()
	defer i.mu.Unlock()
	i.people[p.Name] = p
}

// Start starts to listen, and returns once the issuer accepts connections.
func (i *Issuer) Start(ctx context.Context) error {
	l, err := i.cfg.Network.Listen(ctx, i.cfg.Listen)
	if err != nil {
		return fmt.Errorf("start issuer: %w", err)
	}
	i.listener = l
	i.server = &http.Server{Handler: i.handler(), ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute, WriteTimeout: time.Minute, MaxHeaderBytes: 64 << 10}
	go func() { // Serve blocks until the server is closed
		defer close(i.done)
		if err := i.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			i.cfg.Logger.Error("the issuer ended", "error", err)
		}
	}()
	return nil
}

// Stop stops the server and waits for it, at most until ctx ends.
func (i *Issuer) Stop(ctx context.Context) error {
	if i.server == nil {
		return nil
	}
	err := i.server.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, i.server.Close())
	}
	<-i.done
	return err
}

// URL returns the issuer's URL, as in its tokens. Call it after Start.
func (i *Issuer) URL() string { return "http://" + i.listener.Addr().String() }

// Client returns the id and the secret of its only client.
func (i *Issuer) Client() (id, secret string) { return i.cfg.Client, i.cfg.Secret }

// now returns the time of the issuer's clock, with the configured error.
func (i *Issuer) now() time.Time { return i.cfg.Now().Add(i.skew) }

// SetMode sets what is wrong with tokens from now on, "" for nothing, and how far the issuer's
// clock is off.
func (i *Issuer) SetMode(mode string, skew time.Duration) error {
	if _, ok := Modes[mode]; !ok {
		return fmt.Errorf("set mode: unknown mode %q; allowed are %v", mode, modeNames())
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.mode, i.skew = mode, skew
	return nil
}

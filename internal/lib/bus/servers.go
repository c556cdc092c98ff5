package bus

import (
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"andon/internal/lib/netx"
)

// Account says how a client connects to NATS servers that Andon does not run. The files are read
// again for each connection, so they can be replaced without a restart.
type Account struct {
	CA             string // file with the authorities of the servers' certificates; "": the system's
	Cert, Key      string // files of a client certificate
	Credentials    string // file with a user's JWT and seed
	User, Password string
	Token          string // is sent only without Credentials and User
	As             string // the client's name, as in [DialAs], which these servers do not verify; "": none

	Log *slog.Logger // gets each subject that the servers deny; optional
}

// DialAccount is [Dial] with an account. It also fails if one of the account's files is unusable.
func DialAccount(network netx.Network, urls, name string, a Account) (*Bus, error) {
	var opts []nats.Option
	if a.CA != "" {
		opts = append(opts, nats.RootCAs(a.CA))
	}
	if a.Cert != "" {
		opts = append(opts, nats.ClientCert(a.Cert, a.Key))
	}
	switch {
	case a.Credentials != "":
		opts = append(opts, nats.UserCredentials(a.Credentials))
	case a.User != "":
		opts = append(opts, nats.UserInfo(a.User, a.Password))
	default:
		opts = append(opts, nats.Token(a.Token))
	}
	if a.As != "" {
		opts = append(opts, nats.CustomInboxPrefix("_INBOX."+a.As))
	}
	b, err := connect(network, urls, name, a.As, "", opts...)
	if err != nil {
		return nil, err
	}
	b.isExternal = true
	b.denials.setLog(a.Log)
	return b, nil
}

// AppendServers adds servers to a list in the form that Dial takes. It skips invalid URLs and servers
// that the list has already. The added ones get the scheme and the credentials of the list's first
// URL, so that the configuration alone decides how a connection is protected.
func AppendServers(urls string, more []string) string {
	var all []*url.URL
	for _, one := range splitServers(urls) {
		u, err := url.Parse(one)
		if err != nil {
			return urls // Dial reports the error
		}
		all = append(all, u)
	}
	for _, one := range more {
		u, err := url.Parse(one)
		if err != nil || u.Host == "" || slices.ContainsFunc(all, func(known *url.URL) bool { return known.Host == u.Host }) {
			continue
		}
		all = append(all, u)
		urls += "," + (&url.URL{Scheme: all[0].Scheme, User: all[0].User, Host: u.Host}).String()
	}
	return urls
}

func splitServers(urls string) []string {
	all := strings.Split(urls, ",")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}
	return all
}

// SetServers replaces the servers to which the bus reconnects. The current connection stays open.
func (b *Bus) SetServers(urls string) error {
	all := splitServers(urls)
	if err := b.nc.SetServerPool(all); err != nil {
		return fmt.Errorf("cannot change the addresses of the message bus: %w", err)
	}
	b.dialer.several.Store(len(all) > 1)
	return nil
}

// LeaveServer closes the current connection, so that the bus tries its other servers first. It does
// nothing if there is no other server.
func (b *Bus) LeaveServer() {
	if l := b.dialer.current.Load(); l != nil && b.dialer.several.Load() {
		l.Close()
	}
}

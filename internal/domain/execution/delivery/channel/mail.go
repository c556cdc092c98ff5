package channel

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"regexp"
	"strings"
	"time"

	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
)

// How the connection to a mail server is protected.
const (
	StartTLS    = "starttls"
	ImplicitTLS = "implicit"
	NoTLS       = "none"
)

// SMTP is a mail server that relays all mail.
type SMTP struct {
	Server   string // host:port
	From     string // an address, with or without a name
	Bounces  string // where undeliverable mail is returned; default: From
	Username string // "": no authentication
	Password string
	OAuth    OAuth       // instead of Password; Username then defaults to the address of From
	TLS      string      // default: StartTLS, and NoTLS on loopback
	Trust    *tls.Config // default: the system's roots

	Network netx.Network // default: the operating system's
}

// These limit the connections to the server. A session that has taken longer than Timeout no longer counts.
const (
	maxSessions         = 3               // Exchange Online refuses a fourth.
	maxOrdinarySessions = maxSessions - 1 // One is kept for urgent messages.
)

// idHeader repeats the Message-ID, because relays such as Amazon SES replace that header.
const idHeader = "X-Andon-Message-ID"

// Mailer sends mail through one server.
type Mailer struct {
	SMTP
	host, domain string
	from         *mail.Address
	sessions     chan struct{} // has an element for each session
	ordinary     chan struct{} // has an element for each session that is not urgent, or is next in line
	tokens       *tokenCache   // nil without OAuth
	dial         netx.DialFunc
}

// SettingError says which setting of SMTP is wrong.
type SettingError struct{ Setting, Detail string }

func (e *SettingError) Error() string { return e.Setting + ": " + e.Detail }

// NewMailer checks the settings. It does not connect. The error begins with the setting's name.
func NewMailer(s SMTP) (*Mailer, error) {
	host, _, err := net.SplitHostPort(s.Server)
	if err != nil || host == "" {
		return nil, &SettingError{"server", "the mail server must be given as host:port, such as mail.example.com:587"}
	}
	from, err := mail.ParseAddress(s.From)
	if err != nil {
		return nil, &SettingError{"from", "the sender must be an email address, such as Andon <andon@example.com>"}
	}
	back, err := mail.ParseAddress(cmp.Or(s.Bounces, s.From))
	if err != nil {
		return nil, &SettingError{"bounces", "the mailbox for bounces must be an email address"}
	}
	var tokens *tokenCache
	if s.OAuth != (OAuth{}) {
		if tokens, err = newTokenCache(&s, host); err != nil {
			return nil, err
		}
		s.Username = cmp.Or(s.Username, from.Address)
	}
	local := netproxy.IsLoopback(host)
	if s.TLS == "" && local {
		s.TLS = NoTLS
	}
	switch s.TLS = cmp.Or(s.TLS, StartTLS); {
	case s.TLS != StartTLS && s.TLS != ImplicitTLS && s.TLS != NoTLS:
		return nil, &SettingError{"tls", "the TLS mode must be starttls, implicit or none"}
	case s.TLS == NoTLS && s.Username != "" && !local:
		return nil, &SettingError{"tls", "Andon does not send a password or token without TLS, so use starttls or implicit"}
	}
	if s.Trust == nil {
		s.Trust = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	s.Bounces, s.Trust = back.Address, s.Trust.Clone()
	s.Trust.ServerName = host
	return &Mailer{SMTP: s, host: host, domain: from.Address[strings.LastIndex(from.Address, "@")+1:], from: from,
		tokens: tokens, dial: s.Network.Dialer(net.Dialer{Timeout: Timeout}),
		sessions: make(chan struct{}, maxSessions), ordinary: make(chan struct{}, maxOrdinarySessions)}, nil
}

func (s *Mailer) compose(to string, m *Message) []byte {
	var b bytes.Buffer
	id := "<" + m.ID + "@" + s.domain + ">"
	for _, h := range [][2]string{
		{"From", s.from.String()}, {"To", (&mail.Address{Address: to}).String()}, {"Subject", mime.BEncoding.Encode("utf-8", m.Subject)},
		{"Date", m.At.Format(time.RFC1123Z)}, {"Message-ID", id}, {idHeader, id}, {"References", "<" + m.Thread + "@" + s.domain + ">"},
		{"Auto-Submitted", "auto-generated"}, {"MIME-Version", "1.0"}, {"Content-Type", "text/plain; charset=utf-8"}, {"Content-Transfer-Encoding", "quoted-printable"},
	} {
		b.WriteString(h[0] + ": " + h[1] + "\r\n")
	}
	b.WriteString("\r\n")
	w := quotedprintable.NewWriter(&b)
	_, _ = w.Write([]byte(m.withLink() + "\n")) // a buffer does not fail
	_ = w.Close()
	return b.Bytes()
}

var (
	returnedID  = regexp.MustCompile(`(?im)^(?:Message-ID|Original-Message-ID|` + idHeader + `):\s*<(msg_[\w-]+)@`)
	actionField = regexp.MustCompile(`(?im)^Action:\s*(\w+)`)
	diagnostic  = regexp.MustCompile(`(?im)^Diagnostic-Code:\s*(?:smtp;)?\s*(.+)$`)
	statusField = regexp.MustCompile(`(?im)^Status:\s*(.+)$`)
)

// ReadBounce reads a delivery status notification (RFC 3464). It returns the Message.ID of the mail
// that failed, and why. Both are "" for a report of a delay or a success.
func ReadBounce(text string) (id, cause string, err error) {
	action, returned := actionField.FindStringSubmatch(text), returnedID.FindStringSubmatch(text)
	switch {
	case action == nil:
		return "", "", errors.New("the email is not a delivery status notification, because it has no Action field")
	case returned == nil:
		return "", "", errors.New("the bounced email does not contain the Message-ID of a notice")
	case !strings.EqualFold(action[1], "failed"):
		return "", "", nil
	}
	cause = "the email bounced"
	for _, field := range []*regexp.Regexp{diagnostic, statusField} {
		if m := field.FindStringSubmatch(text); m != nil {
			return returned[1], (&Failure{Cause: cause, Reply: Excerpt(m[1], nil)}).Error(), nil
		}
	}
	return returned[1], cause, nil
}

package channel

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"net/smtp"
	"net/textproto"
	"regexp"
	"strings"
	"time"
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
	TLS      string      // default: StartTLS, and NoTLS on loopback
	Trust    *tls.Config // default: the system's roots
}

// maxSessions bounds the connections to the server, for urgent messages and for the others each.
const maxSessions = 8

// Mailer sends mail through one server.
type Mailer struct {
	SMTP
	host, domain string
	from         *mail.Address
	sessions     map[bool]chan struct{} // by Message.Urgent
}

// SettingError says which setting of SMTP is wrong.
type SettingError struct{ Setting, Detail string }

func (e *SettingError) Error() string { return e.Setting + ": " + e.Detail }

// NewMailer checks the settings. It does not connect. The error begins with the setting's name.
func NewMailer(s SMTP) (*Mailer, error) {
	host, _, err := net.SplitHostPort(s.Server)
	if err != nil || host == "" {
		return nil, &SettingError{"server", "write host:port, such as mail.example.com:587"}
	}
	from, err := mail.ParseAddress(s.From)
	if err != nil {
		return nil, &SettingError{"from", "write an e-mail address, such as Andon <andon@example.com>"}
	}
	back, err := mail.ParseAddress(cmp.Or(s.Bounces, s.From))
	if err != nil {
		return nil, &SettingError{"bounces", "write an e-mail address"}
	}
	local := host == "localhost" || net.ParseIP(host).IsLoopback()
	if s.TLS == "" && local {
		s.TLS = NoTLS
	}
	switch s.TLS = cmp.Or(s.TLS, StartTLS); {
	case s.TLS != StartTLS && s.TLS != ImplicitTLS && s.TLS != NoTLS:
		return nil, &SettingError{"tls", "write starttls, implicit or none"}
	case s.TLS == NoTLS && s.Username != "" && !local:
		return nil, &SettingError{"tls", "a password is not sent without TLS"}
	}
	if s.Trust == nil {
		s.Trust = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	s.Bounces, s.Trust = back.Address, s.Trust.Clone()
	s.Trust.ServerName = host
	return &Mailer{SMTP: s, host: host, domain: from.Address[strings.LastIndex(from.Address, "@")+1:], from: from,
		sessions: map[bool]chan struct{}{false: make(chan struct{}, maxSessions), true: make(chan struct{}, maxSessions)}}, nil
}

func (s *Mailer) send(ctx context.Context, to string, m *Message) error {
	select {
	case s.sessions[m.Urgent] <- struct{}{}:
		defer func() { <-s.sessions[m.Urgent] }()
	case <-ctx.Done():
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", s.Server)
	if err != nil {
		return fmt.Errorf("mail server: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	c, err := s.greet(conn)
	if err != nil { // the fault is not this message's: it is kept until the server or the settings work
		return fmt.Errorf("mail server: %w", cmp.Or(ctx.Err(), err))
	}
	if err = s.transfer(c, to, m); err == nil {
		_ = c.Quit() // the mail was accepted
		return nil
	}
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		return &Failure{Cause: fmt.Sprintf("the mail server answered %d %s", reply.Code, reply.Msg), Permanent: reply.Code >= 500}
	}
	return fmt.Errorf("mail server: %w", cmp.Or(ctx.Err(), err))
}

// greet runs a session up to the first recipient.
func (s *Mailer) greet(conn net.Conn) (*smtp.Client, error) {
	if s.TLS == ImplicitTLS {
		conn = tls.Client(conn, s.Trust)
	}
	c, err := smtp.NewClient(conn, s.host)
	if err == nil {
		err = c.Hello(s.domain)
	}
	if err == nil && s.TLS == StartTLS {
		err = c.StartTLS(s.Trust)
	}
	if err == nil && s.Username != "" {
		auth := smtp.PlainAuth("", s.Username, s.Password, s.host)
		if _, offered := c.Extension("AUTH"); !strings.Contains(offered, "PLAIN") && strings.Contains(offered, "LOGIN") {
			auth = &login{s.Username, s.Password}
		}
		err = c.Auth(auth)
	}
	if err == nil {
		err = c.Mail(s.Bounces)
	}
	return c, err
}

// login is the mechanism LOGIN, for servers without PLAIN. It holds the answers that are left.
type login []string

func (*login) Start(*smtp.ServerInfo) (string, []byte, error) { return "LOGIN", nil, nil }

func (l *login) Next(_ []byte, more bool) (answer []byte, err error) {
	if more && len(*l) > 0 {
		answer, *l = []byte((*l)[0]), (*l)[1:]
	}
	return answer, nil
}

func (s *Mailer) transfer(c *smtp.Client, to string, m *Message) error {
	if err := c.Rcpt(to); err != nil {
		return err
	}
	w, err := c.Data()
	if err != nil {
		return err
	}
	if _, err := w.Write(s.compose(to, m)); err != nil {
		return err
	}
	return w.Close()
}

func (s *Mailer) compose(to string, m *Message) []byte {
	var b bytes.Buffer
	for _, h := range [][2]string{
		{"From", s.from.String()}, {"To", (&mail.Address{Address: to}).String()}, {"Subject", mime.BEncoding.Encode("utf-8", m.Subject)},
		{"Date", m.At.Format(time.RFC1123Z)}, {"Message-ID", "<" + m.ID + "@" + s.domain + ">"}, {"References", "<" + m.Thread + "@" + s.domain + ">"},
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
	returnedID  = regexp.MustCompile(`(?im)^(?:Original-)?Message-ID:\s*<(msg_[\w-]+)@`)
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
		return "", "", errors.New("is not a delivery status notification: it has no field Action")
	case returned == nil:
		return "", "", errors.New("does not contain the Message-ID of a notice")
	case !strings.EqualFold(action[1], "failed"):
		return "", "", nil
	}
	cause = "the mail bounced"
	for _, field := range []*regexp.Regexp{diagnostic, statusField} {
		if m := field.FindStringSubmatch(text); m != nil {
			return returned[1], cause + ": " + strings.TrimSpace(m[1]), nil
		}
	}
	return returned[1], cause, nil
}

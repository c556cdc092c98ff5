// Package mailbox is a simulated mail server (RFC 5321), for development, demos and tests.
//
// It relays nothing. It keeps the last mails in memory, and lists them at GET /_smtp/mails. It
// refuses addresses that begin with "bounce". POST /_smtp/answer makes it fail in other ways, and
// GET /_smtp/mails/N/bounce returns the report that a server sends for a mail that fails later. All
// methods are safe for concurrent use.
package mailbox

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/mail"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	maxSession = 4 << 20 // bytes that one connection may send
	maxKept    = 1000    // mails; beyond it the oldest is dropped
	sessionFor = time.Minute
)

// Mail is a mail that was received.
type Mail struct {
	Number  int       `json:"number"` // from 1
	At      time.Time `json:"at"`
	From    string    `json:"from"` // of the envelope
	To      []string  `json:"to"`   // of the envelope
	ID      string    `json:"id"`   // Message-ID
	Subject string    `json:"subject"`
	Text    string    `json:"text"`
	TLS     bool      `json:"tls,omitzero"`
	Login   bool      `json:"login,omitzero"` // the client has authenticated; any password is accepted
	Raw     string    `json:"raw"`
}

// Bounce returns a delivery status notification (RFC 3464) which says that the mail has failed.
func (m *Mail) Bounce() string {
	headers, _, _ := strings.Cut(m.Raw, "\n\n")
	return "From: MAILER-DAEMON@mail.example\nTo: " + m.From + "\nSubject: Undelivered Mail Returned to Sender\nMIME-Version: 1.0\n" +
		"Content-Type: multipart/report; report-type=delivery-status; boundary=part\n\n--part\nContent-Type: text/plain\n\nThe mail could not be delivered.\n\n" +
		"--part\nContent-Type: message/delivery-status\n\nReporting-MTA: dns; mail.example\n\nFinal-Recipient: rfc822; " + m.To[0] +
		"\nAction: failed\nStatus: 5.2.2\nDiagnostic-Code: smtp; 552 5.2.2 mailbox full\n\n--part\nContent-Type: text/rfc822-headers\n\n" + headers + "\n\n--part--\n"
}

// Answer says how further mails are answered.
type Answer struct {
	Code  int  `json:"code,omitzero"`  // reply to the recipient, 400 to 599
	Cut   bool `json:"cut,omitzero"`   // keep the mail, and close the connection before confirming it
	Times int  `json:"times,omitzero"` // number of mails that get this answer; 0: all
}

// Server is a mail server. The zero value is ready to use.
type Server struct {
	TLS *tls.Config // offers STARTTLS; nil: it does not
	Got func(Mail)  // is called for each mail; optional

	mu     sync.Mutex
	kept   []Mail
	count  int
	answer Answer
}

// Mails returns the last mails, the oldest first.
func (s *Server) Mails() []Mail {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]Mail{}, s.kept...)
}

// Answer sets how further mails are answered.
func (s *Server) Answer(a Answer) error {
	if a.Code != 0 && (a.Code < 400 || a.Code > 599) || a.Times < 0 {
		return errors.New("code is 400 to 599, and times 0 or more")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = a
	return nil
}

func (s *Server) nextAnswer() Answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.answer
	if a.Times == 1 {
		s.answer = Answer{}
	} else if a.Times > 1 {
		s.answer.Times--
	}
	return a
}

// Serve accepts mail until ctx ends. It closes l, and returns when all sessions have ended.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	var sessions sync.WaitGroup
	defer sessions.Wait()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	for {
		conn, err := l.Accept()
		if err != nil && ctx.Err() != nil {
			return nil
		} else if err != nil {
			return fmt.Errorf("mail server: %w", err)
		}
		sessions.Go(func() {
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			_ = conn.SetDeadline(time.Now().Add(sessionFor))
			x := &session{Server: s}
			x.use(conn)
			for reply := "220 andon serve sim smtp"; reply != ""; reply = x.command() {
				if _, err := io.WriteString(x.conn, reply+"\r\n"); err != nil || strings.HasPrefix(reply, "221") {
					return
				}
			}
		})
	}
}

type session struct {
	*Server
	conn net.Conn
	in   *textproto.Reader
	mail Mail
	cut  bool
}

func (x *session) use(conn net.Conn) {
	x.conn, x.in = conn, textproto.NewReader(bufio.NewReader(io.LimitReader(conn, maxSession)))
}

// command reads a command and returns the reply; "" ends the session.
func (x *session) command() string {
	line, err := x.in.ReadLine()
	if err != nil {
		return ""
	}
	verb, _, _ := strings.Cut(strings.ToUpper(line), " ")
	_, address, _ := strings.Cut(line, "<")
	address, _, _ = strings.Cut(address, ">")
	switch {
	case verb == "EHLO" && x.TLS != nil && !x.mail.TLS:
		return "250-andon\r\n250 STARTTLS"
	case verb == "EHLO":
		return "250-andon\r\n250 AUTH PLAIN"
	case verb == "STARTTLS" && x.TLS != nil:
		_, _ = io.WriteString(x.conn, "220 go on\r\n") // the handshake fails if this does
		x.use(tls.Server(x.conn, x.TLS))
		x.mail = Mail{TLS: true}
		return x.command()
	case verb == "AUTH":
		x.mail.Login = true
		return "235 accepted"
	case verb == "MAIL", verb == "RSET":
		x.mail.From, x.mail.To = address, nil
	case verb == "RCPT":
		a := x.nextAnswer()
		if x.cut = a.Cut; a.Code != 0 {
			return strconv.Itoa(a.Code) + " simulated failure"
		} else if strings.HasPrefix(address, "bounce") {
			return "550 5.1.1 <" + address + ">: no such user"
		}
		x.mail.To = append(x.mail.To, address)
	case verb == "DATA" && len(x.mail.To) > 0:
		return x.data()
	case verb == "QUIT":
		return "221 bye"
	case verb != "HELO" && verb != "NOOP":
		return "503 not possible now"
	}
	return "250 ok"
}

func (x *session) data() string {
	_, _ = io.WriteString(x.conn, "354 go on\r\n") // the read fails if this does
	raw, err := x.in.ReadDotBytes()
	if err != nil {
		return ""
	}
	m := x.mail
	x.mail.To = nil
	parsed, err := mail.ReadMessage(bytes.NewReader(raw))
	if err != nil {
		return "554 the headers cannot be read"
	}
	body := parsed.Body
	if strings.EqualFold(parsed.Header.Get("Content-Transfer-Encoding"), "quoted-printable") {
		body = quotedprintable.NewReader(body)
	}
	text, err := io.ReadAll(body)
	if err == nil {
		m.Subject, err = new(mime.WordDecoder).DecodeHeader(parsed.Header.Get("Subject"))
	}
	if err != nil {
		return "554 the mail cannot be decoded"
	}
	m.At, m.ID, m.Text, m.Raw = time.Now().UTC(), parsed.Header.Get("Message-ID"), string(text), string(raw)
	x.mu.Lock()
	x.count++
	m.Number = x.count
	x.kept = append(x.kept[max(0, len(x.kept)+1-maxKept):], m)
	if x.Got != nil {
		x.Got(m)
	}
	x.mu.Unlock()
	if x.cut {
		return ""
	}
	return "250 accepted"
}

// Handler returns the routes below /_smtp/.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /_smtp/mails", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.MarshalWrite(w, map[string]any{"mails": s.Mails()}, jsontext.WithIndent("  "), jsontext.AllowInvalidUTF8(true)) // the client may have gone
	})
	mux.HandleFunc("GET /_smtp/mails/{number}/bounce", func(w http.ResponseWriter, r *http.Request) {
		all := s.Mails()
		i := slices.IndexFunc(all, func(m Mail) bool { return strconv.Itoa(m.Number) == r.PathValue("number") })
		if i < 0 {
			http.Error(w, "there is no such mail; see GET /_smtp/mails", http.StatusNotFound)
			return
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w, all[i].Bounce())
	})
	mux.HandleFunc("POST /_smtp/answer", func(w http.ResponseWriter, r *http.Request) {
		var a Answer
		err := json.UnmarshalRead(http.MaxBytesReader(w, r.Body, 4<<10), &a, json.RejectUnknownMembers(true))
		if err == nil {
			err = s.Answer(a)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
	return mux
}

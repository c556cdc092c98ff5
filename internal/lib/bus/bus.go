// Package bus carries messages between the control plane and gateways over NATS core:
// in-process through the server of package embedded, or over the network to that server or to
// a cluster. Both behave the same; the same tests run on each.
//
// The bus is fast but does not guarantee delivery: a message is lost if a connection drops or
// a receiver is too slow, and messages are not stored. So every message has its revision,
// receivers check for gaps, and [Bus.OnGap] reports known losses. Receivers trust a message
// only after they have verified its signature.
//
// A Bus is safe for concurrent use. Callbacks of one subscription run one after the other; a
// callback that blocks delays only its own subscription.
package bus

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"andon/internal/lib/netx"
)

// MaxPayload is the largest message, in bytes. Responses of that size also arrive if the
// server's limit is lower, as they are sent in parts. The full state with ten thousand keys
// and corrections fits easily; with a million short corrections it does not.
const MaxPayload = 64 << 20

// Limits of the unread messages of one subscription, beyond which messages are dropped. Memory
// is only used for messages that are waiting.
const (
	pendingMessages = 1 << 20
	pendingBytes    = 256 << 20
)

// ErrNoResponders means that no one is subscribed to the subject of a request. For a gateway
// it means that the control plane is not connected.
var ErrNoResponders = errors.New("no gateway or control plane is listening for this message")

// ErrRefused means that the server is reached, but is a standby or does not accept this client's
// certificate or token. The client keeps trying.
var ErrRefused = errors.New("the message bus is not connected, because the server is a control plane that does not lead (a standby, or one whose database is down), or has rejected this credential or token; if this persists, check the control plane's log. Only a gateway that connects with control.token instead of joining needs all control planes in gateway.bus")

// Msg is one message received.
type Msg struct {
	Subject string
	Data    []byte                  // read-only
	Term    uint64                  // the sender's, if it used PublishInTerm; it is not signed
	Respond func(data []byte) error // answers a request; returns an error if the message is not a request

	decline func() error // nil unless the message is a request that may be answered
}

// Decline makes a request fail at once with [ErrNoResponders], as if nobody had received it.
func (m Msg) Decline() {
	if m.decline != nil {
		_ = m.decline() // The request then runs into its timeout instead.
	}
}

// Answer is one of the responses to Gather.
type Answer struct {
	From string // the sender's name, if it connected with one (see DialAs); else ""
	Data []byte
}

// unreadParts is how many parts of a response can wait to be read. Each request allocates a channel
// of this length, and the client library's default makes that 512 KiB.
const unreadParts = 1 << 11

// Bus is one connection to the bus.
type Bus struct {
	nc      *nats.Conn
	dialer  dialer
	as      string // "", or the name that is appended to each subject on which it publishes
	pending int    // limit for unread bytes of one subscription

	isExternal bool // Andon does not run the servers
	denials    denials

	mu        sync.Mutex
	reconnect []func()
	gap       []func(error)
	closed    chan struct{}
	loss      chan struct{} // wakes the goroutine that calls the OnGap functions

	lossErr atomic.Pointer[error]
	refused atomic.Pointer[error] // why the last attempt to connect failed
}

func connect(network netx.Network, url, name, as, token string, extra ...nats.Option) (*Bus, error) {
	b := &Bus{as: as, pending: pendingBytes, closed: make(chan struct{}), loss: make(chan struct{}, 1)}
	b.dialer.network = network
	b.dialer.several.Store(len(splitServers(url)) > 1)
	opts := append([]nats.Option{
		nats.Name(name),
		nats.MaxReconnects(-1),
		nats.RetryOnFailedConnect(true),
		// Without this the client stops reconnecting for good after it was refused twice, even
		// if the server's configuration is corrected a minute later.
		nats.IgnoreAuthErrorAbort(),
		nats.ReconnectErrHandler(func(_ *nats.Conn, err error) { b.refused.Store(&err) }),
		nats.ReconnectWait(250 * time.Millisecond),
		nats.ReconnectJitter(250*time.Millisecond, 500*time.Millisecond),
		nats.PingInterval(pingInterval),
		nats.MaxPingsOutstanding(14), // for the only server; maxSilence applies if there are several
		nats.Timeout(dialTimeout),
		nats.SetCustomDialer(&b.dialer),
		nats.SkipHostLookup(), // the dialer looks names up, with a timeout
		nats.SyncQueueLen(unreadParts),
		// Messages published while disconnected are refused instead of buffered: they would
		// arrive late, and a resync delivers the current state.
		nats.ReconnectBufSize(-1),
		nats.ReconnectHandler(func(*nats.Conn) { b.reconnected() }),
		nats.ConnectHandler(func(*nats.Conn) { b.reconnected() }),
		nats.ClosedHandler(func(*nats.Conn) { close(b.closed) }),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { b.lost(err) }),
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) {
			if err != nil {
				b.lost(err)
			}
		}),
	}, extra...)
	if token != "" {
		opts = append(opts, nats.Token(token))
	}
	nc, err := nats.Connect(url, opts...)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to the message bus: %w", err)
	}
	b.nc = nc
	go b.tellLosses() // without it a slow OnGap function would block the connection's own callbacks
	return b, nil
}

// Dial connects to a server or a cluster: "nats://a:4222,nats://b:4222". It returns at once,
// connected or not, and keeps trying to connect, also after each loss of the connection; see
// [Bus.Connected]. It returns an error only if the url is invalid.
func Dial(network netx.Network, url, name, token string) (*Bus, error) {
	return connect(network, url, name, "", token)
}

// DialTLS is [Dial] with TLS required.
func DialTLS(network netx.Network, url, name, token string, c *tls.Config) (*Bus, error) {
	return connect(network, url, name, "", token, nats.Secure(c))
}

// DialAs is [Dial] with the client certificate in c instead of a token. as is the name in that
// certificate. The connection appends it to each subject on which it publishes
// ("andon.beat.gw-2"), also for requests and responses, so that the server can limit each
// client to its own subjects.
func DialAs(network netx.Network, url, name, as string, c *tls.Config) (*Bus, error) {
	return connect(network, url, name, as, "", nats.Secure(c), nats.CustomInboxPrefix("_INBOX."+as))
}

// spoken returns the subject on which this connection publishes.
func (b *Bus) spoken(subject string) string {
	if b.as == "" {
		return subject
	}
	return subject + "." + b.as
}

// Connected reports whether the bus is connected now.
func (b *Bus) Connected() bool { return !b.dialer.searching.Load() && b.nc.IsConnected() }

// OnReconnect adds a function that is called after each reconnection, and after the first
// connection if Dial returned before it. The function must not block: it delays the
// reconnection of all subscriptions.
func (b *Bus) OnReconnect(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reconnect = append(b.reconnect, f)
}

// OnGap adds a function that is called when messages were or may have been lost: a receiver
// was too slow, or the connection was lost. Several losses in a short time can result in one
// call.
func (b *Bus) OnGap(f func(cause error)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gap = append(b.gap, f)
}

func (b *Bus) reconnected() {
	b.dialer.since.Store(nil)
	b.denials.forgetAll()
	b.mu.Lock()
	fs := b.reconnect
	b.mu.Unlock()
	for _, f := range fs {
		f()
	}
}

func (b *Bus) lost(err error) {
	b.denials.record(err)
	if errors.Is(err, nats.ErrPermissionViolation) && strings.Contains(err.Error(), "for Publish") {
		return // nothing is lost to this client
	}
	b.lossErr.Store(&err)
	select {
	case b.loss <- struct{}{}:
	default: // a call is already pending
	}
}

func (b *Bus) tellLosses() {
	for {
		select {
		case <-b.closed:
			return
		case <-b.loss:
		}
		b.mu.Lock()
		fs := b.gap
		b.mu.Unlock()
		for _, f := range fs {
			f(*b.lossErr.Load())
		}
	}
}

// Publish sends a message to all subscribers and does not wait for them. It returns an error
// while the bus is disconnected, and a [TooLarge] error if the message exceeds the server's
// limit.
func (b *Bus) Publish(subject string, data []byte) error {
	err := b.checkLink()
	if err == nil {
		err = b.fits(len(data))
	}
	if err == nil {
		err = b.nc.Publish(b.spoken(subject), data)
	}
	if err != nil {
		return fmt.Errorf("cannot publish to %s on the message bus: %w", subject, b.cause(err))
	}
	return nil
}

// checkLink fails at once while the bus is looking for a server. The client library would make the caller
// wait for each attempt to connect.
func (b *Bus) checkLink() error {
	if b.dialer.searching.Load() {
		return describeDisconnect(b.refused.Load())
	}
	return nil
}

// cause replaces the client library's error for a lost connection by a clear one with the
// reason.
func (b *Bus) cause(err error) error {
	if !errors.Is(err, nats.ErrReconnectBufExceeded) {
		return err
	}
	// The library reports a refusal by the server to no handler, so b.refused may be older.
	last := b.nc.LastError()
	if errors.Is(last, nats.ErrAuthorization) || last != nil && strings.Contains(strings.ToLower(last.Error()), nats.AUTHORIZATION_ERR) {
		return ErrRefused
	}
	if errors.Is(last, nats.ErrTLS) || errors.Is(last, nats.ErrSecureConnWanted) {
		return describeDisconnect(&last)
	}
	return describeDisconnect(b.refused.Load())
}

func describeDisconnect(last *error) error {
	if last != nil {
		return fmt.Errorf("the message bus is not connected; reconnecting after this error: %w", *last)
	}
	return errors.New("the message bus is not connected; reconnecting")
}

// Request sends a request and waits for the first response. If no one is subscribed, it
// returns [ErrNoResponders] at once. It also fails as soon as the connection is lost. A timeout
// wraps a [Denial] if the server has reported one that explains it.
func (b *Bus) Request(ctx context.Context, subject string, data []byte) ([]byte, error) {
	answer, err := b.request(ctx, subject, data)
	if errors.Is(err, nats.ErrNoResponders) {
		err = ErrNoResponders
	}
	if err != nil {
		return nil, fmt.Errorf("the request to %s on the message bus failed: %w", subject, b.cause(err))
	}
	return answer, nil
}

func (b *Bus) request(ctx context.Context, subject string, data []byte) ([]byte, error) {
	if err := b.checkLink(); err != nil {
		return nil, err
	}
	inbox := b.nc.NewInbox() + ".r" // one more token: clients with the shared token may only subscribe to inboxes of this length
	sub, err := b.nc.SubscribeSync(inbox)
	if err != nil {
		return nil, err
	}
	defer sub.Unsubscribe()
	if err := sub.SetPendingLimits(pendingMessages, b.pending); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if l := b.dialer.current.Load(); l != nil {
		l.allowUpload(len(data))
		defer context.AfterFunc(l.open, func() { cancel(describeDisconnect(nil)) })()
	}
	if err := b.ask(subject, inbox, data); err != nil {
		return nil, err
	}
	came := parts{}
	for {
		m, err := sub.NextMsgWithContext(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			return nil, b.explainTimeout(subject, inbox, context.Cause(ctx))
		}
		if err != nil {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
		if answer, whole := came.add("", m); whole {
			b.denials.noteResponse(b.spoken(subject))
			return answer, nil
		}
	}
}

// Gather sends a request and collects up to max responses until ctx ends; the end of ctx is
// not an error. max must be at least 1. If no one is subscribed, it returns no responses and
// no error. Of clients that connected with a name only the first response counts, so that one
// client cannot displace the others. It ignores the responses for which isWanted returns false.
func (b *Bus) Gather(ctx context.Context, subject string, data []byte, max int, isWanted func(Answer) bool) ([]Answer, error) {
	inbox := b.nc.NewInbox()
	came := make(chan *nats.Msg, min(max, 1<<14)+1<<10) // responses beyond its size are lost, like any message; responses can come in parts
	for _, s := range []string{inbox, inbox + ".*"} {   // the second is for clients that connected with a name
		sub, err := b.nc.ChanSubscribe(s, came)
		if err != nil {
			return nil, fmt.Errorf("cannot collect replies to %s on the message bus: %w", subject, err)
		}
		defer sub.Unsubscribe()
	}
	if err := b.ask(subject, inbox, data); err != nil {
		return nil, fmt.Errorf("cannot collect replies to %s on the message bus: %w", subject, err)
	}
	var answers []Answer
	answered := map[string]bool{}
	began := parts{}
	for len(answers) < max {
		select {
		case m := <-came:
			if len(m.Data) == 0 && m.Header.Get("Status") == "503" { // no one is subscribed
				return answers, nil
			}
			from, _ := strings.CutPrefix(strings.TrimPrefix(m.Subject, inbox), ".")
			if from != "" && answered[from] {
				continue
			}
			data, whole := began.add(from, m)
			if !whole {
				continue
			}
			answered[from] = true
			if answer := (Answer{from, data}); isWanted(answer) {
				answers = append(answers, answer)
			}
		case <-ctx.Done():
			return answers, nil
		case <-b.closed:
			return answers, fmt.Errorf("cannot collect replies to %s on the message bus: %w", subject, nats.ErrConnectionClosed)
		}
	}
	return answers, nil
}

// Subscribe calls f for every message on a subject, in order and one at a time, until stop is
// called. It survives reconnections. f can still be called after stop for a message that was
// received before.
//
// The sender of a request chooses the subject for the response, and the bus does not check it.
// So Respond only sends to inboxes; if subject ends in ".*", which stands for the names of
// clients, only to the inbox of the client that sent the request. Otherwise a client could
// have responses delivered as if they were orders, or to other clients.
func (b *Bus) Subscribe(subject string, f func(Msg)) (stop func(), err error) {
	sub, err := b.nc.Subscribe(subject, func(m *nats.Msg) {
		respond := m.Respond
		var decline func() error
		if m.Reply != "" {
			respond = func(data []byte) error { return b.reply(m, b.spoken(m.Reply), data) }
			decline = func() error { // Clients read this header like the server's own status line.
				return b.nc.PublishMsg(&nats.Msg{Subject: b.spoken(m.Reply), Header: nats.Header{"Status": {"503"}}})
			}
		}
		if b.as == "" && m.Reply != "" {
			inbox := "_INBOX."
			if strings.HasSuffix(subject, ".*") {
				inbox += m.Subject[strings.LastIndexByte(m.Subject, '.')+1:] + "."
			}
			if !strings.HasPrefix(m.Reply, inbox) {
				decline = nil
				respond = func([]byte) error {
					return fmt.Errorf("the sender asked for a reply on the bus subject %.100q, but may receive replies only on %s…", m.Reply, inbox)
				}
			}
		}
		f(Msg{Subject: m.Subject, Data: m.Data, Term: readTerm(m), Respond: respond, decline: decline})
	})
	if err != nil {
		return nil, fmt.Errorf("cannot subscribe to %s on the message bus: %w", subject, err)
	}
	if err := sub.SetPendingLimits(pendingMessages, b.pending); err != nil {
		return nil, fmt.Errorf("cannot subscribe to %s on the message bus: %w", subject, err)
	}
	return func() { sub.Unsubscribe() }, nil
}

// Flush waits until the server has processed everything sent so far: after it, earlier
// subscriptions receive what any client publishes. It stops after 10 s, or when ctx ends.
func (b *Bus) Flush(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if err := b.nc.FlushWithContext(ctx); err != nil {
		return fmt.Errorf("cannot flush the message bus: %w", err)
	}
	return nil
}

// Close ends the connection and all subscriptions.
func (b *Bus) Close() {
	b.nc.Close()
	<-b.closed
}

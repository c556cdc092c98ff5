package bubble

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"andon/internal/lib/netx"
)

// Network returns the network of the test's own host. Pass it to whatever the test starts.
func Network(t testing.TB) netx.Network {
	env := findEnvironment(t)
	if env == nil {
		return netx.Network{}
	}
	return env.network.Host(TestHost)
}

// Listen replaces net.Listen for TCP.
func Listen(t testing.TB, address string) (net.Listener, error) {
	return Network(t).Listen(context.Background(), address)
}

// Dial replaces net.Dial for TCP.
func Dial(t testing.TB, address string) (net.Conn, error) {
	return Network(t).DialContext(context.Background(), "tcp", address)
}

// NewServer replaces httptest.NewServer. Reach the server with Client, because its own client needs real sockets.
func NewServer(t testing.TB, handler http.Handler) *httptest.Server {
	t.Helper()
	listener, err := Listen(t, "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	return server
}

// systemClient does not use http.DefaultTransport, because closing any httptest.Server closes that transport's
// connections under other tests.
var systemClient = &http.Client{Transport: &http.Transport{}}

// Client replaces http.DefaultClient. In a bubble, it lets a millisecond pass before each request. Background work has
// then caught up with the previous request, and the two requests have different times.
func Client(t testing.TB) *http.Client {
	env := findEnvironment(t)
	if env == nil {
		return systemClient
	}
	return env.client
}

// Transport replaces http.DefaultTransport. It is the transport of Client.
func Transport(t testing.TB) http.RoundTripper { return Client(t).Transport }

func newClient(lifetime context.Context, network netx.Network) *http.Client {
	transport := &http.Transport{DialContext: network.DialContext}
	return &http.Client{Transport: pacedTransport{Transport: transport, lifetime: lifetime}}
}

// pacedTransport waits before each request.
type pacedTransport struct {
	*http.Transport
	lifetime context.Context // It ends after the test's cleanup.
}

func (p pacedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	time.Sleep(time.Millisecond)
	if request.Context() == context.Background() { // Otherwise an unclosed response would outlive the bubble.
		request = request.WithContext(p.lifetime)
	}
	return p.Transport.RoundTrip(request)
}

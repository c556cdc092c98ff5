package gateway

import (
	"net/http"
	"net/url"
	"testing"

	"andon/internal/lib/testx"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// Writing a head allocates no memory, although it searches for the caller's key.
func TestAHeadCostsNoMemory(t *testing.T) {
	g := newPlane(t).start(startSim(t), func(c *Config) { c.Upstreams[0].Key = "theirs" })
	u, err := url.Parse("/v1/chat/completions?kept=1")
	if err != nil {
		t.Fatal(err)
	}
	x := &exchange{g: g, secret: secret, wr: wires.Guess(u.Path, nil), rt: wire.Route{ModelIn: wire.ModelInBody},
		r: &http.Request{Method: "POST", URL: u, Header: http.Header{"Authorization": {"Bearer " + secret}, "Content-Type": {"application/json"}, "User-Agent": {"a client"}}}}
	c, body := &call{model: g.catalog().ByName["sim-large"]}, []byte("{}")
	if n := testx.AllocsPerRun(t, 100, func() { x.newOutbound(c, body).Free() }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

//go:build slow

package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
)

func TestOverload_OnlyACompleteRefusalCanBeRetried(t *testing.T) {
	const overloaded = `{"error":{"code":"andon_overloaded"}}`
	format := func(head, body string) string {
		return fmt.Sprintf("HTTP/1.1 %s\r\nContent-Length: %d\r\n\r\n%s", head, len(body), body)
	}
	refusal := format("503 Service Unavailable\r\nRetry-After: 1", overloaded)
	for name, c := range map[string]struct {
		response string
		want     tally
	}{
		"served":         {format("200 OK", "{}"), tally{served: 1}},
		"refused":        {refusal, tally{refused: 1}},
		"no Retry-After": {format("503 Service Unavailable", overloaded), tally{lost: 1}},
		"another code":   {format("503 Service Unavailable\r\nRetry-After: 1", "{}"), tally{lost: 1}},
		"cut short":      {refusal[:len(refusal)-1], tally{lost: 1}},
		"no response":    {"", tally{lost: 1}},
	} {
		whole := request(chatPath, "key", smallBody())
		server := serveOnce(t, func(nc net.Conn) {
			io.CopyN(io.Discard, nc, int64(len(whole)))
			io.WriteString(nc, c.response)
			nc.Close()
		})
		large := largeRequest{target: &target{addr: server.nc.RemoteAddr().String()}, whole: whole}
		var got tally
		got.count(large.send(http1))
		c.want.cause = got.cause
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOverload_ALostRequestMissesTheTarget(t *testing.T) {
	served := tally{served: 5}
	lost := tally{served: 5, lost: 1, cause: errors.New("reset")}
	for want, o := range map[string]overload{
		"reached":                             {flooder: tally{served: 1, refused: 99}, bystander: served},
		"**missed**: no large request":        {flooder: tally{refused: 100}, bystander: served},
		"**missed**: 1 large requests failed": {flooder: lost, bystander: served},
		"**missed**: the other caller lost 1": {flooder: served, bystander: lost},
		"**missed**: the other caller was":    {flooder: served},
	} {
		f := o.judgePeak(memoryCap / 2)
		if got := f.summary()[2]; !strings.HasPrefix(got, want) {
			t.Errorf("the verdict is %q, want %q", got, want)
		}
	}
}

func TestOverload_TheChildHasTheDataLimit(t *testing.T) {
	b := &bench{ctx: t.Context(), dir: t.TempDir()}
	defer b.clean()
	c, err := b.startLimited("shell", memoryCap, "sh", "-c", "ulimit -d")
	if err != nil {
		t.Fatal(err)
	}
	got, err := c.out.ReadString('\n')
	if got != "1048576\n" {
		t.Errorf("the limit is %q KiB: %v %s", got, err, c.errs)
	}
}

package embedded

import (
	"net"
	"testing"
)

// The tests that need a client are in package bus.

func TestStartRefuses(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, o := range []Options{
		{Listen: l.Addr().String()}, // port in use
		{Listen: "nonsense"},
		{Listen: "0.0.0.0:0"}, // no token
		{Listen: "127.0.0.1:http"},
	} {
		if s, err := Start(o); err == nil {
			s.Close()
			t.Errorf("%+v was taken", o)
		}
	}
}

func TestInProcessOpensNoPort(t *testing.T) {
	s, err := Start(Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if s.Addr() != "" || s.URL() != "" || s.ns.Addr() != nil {
		t.Fatalf("it listens on %v", s.ns.Addr())
	}
}

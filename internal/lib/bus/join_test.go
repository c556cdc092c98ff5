package bus

import (
	"testing"

	"github.com/nats-io/nats.go"
)

func TestPartsThatDoNotFitTogether(t *testing.T) {
	part := func(head, data string) *nats.Msg {
		return &nats.Msg{Data: []byte(data), Header: nats.Header{inParts: {head}}}
	}
	p := parts{}
	for _, c := range []struct{ from, head, data, want string }{
		{"a", "x 1 2", "one", ""}, {"b", "x 1 2", "other", ""}, {"a", "x 2 2", "two", "onetwo"}, {"b", "x 2 2", "!", "other!"},
		{"a", "x 2 2", "late", ""}, {"a", "y 1 3", "1", ""}, {"a", "y 3 3", "3", ""}, {"a", "y 2 3", "2", ""}, // one part was lost
		{"a", "z 1 2", "1", ""}, {"a", "z 2 9", "2", ""}, {"a", "nonsense", "x", ""}, {"a", "w 0 2", "x", ""}, {"a", "w 1 1", "x", ""}, {"a", "w -1 -1", "x", ""},
	} {
		got, whole := p.add(c.from, part(c.head, c.data))
		if string(got) != c.want && whole || whole != (c.want != "") {
			t.Errorf("%s %q: %q %v", c.from, c.head, got, whole)
		}
	}
	if len(p) != 0 {
		t.Errorf("%d answers are still waited for", len(p))
	}
}

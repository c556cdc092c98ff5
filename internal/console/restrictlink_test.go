package console

import (
	"testing"

	"andon/order"
)

func TestWhomALinkRestricts(t *testing.T) {
	for want, callers := range map[string][]order.RequestCaller{
		"": {{User: "00aa"}, {}},
		"/corrections/new?key=k-1&key=k-2&model=large":    {{Key: "k-1", Org: "acme"}, {Key: "k-2"}, {Key: "k-1"}},
		"/corrections/new?model=large&org=%3Cb%3E%26a%3D": {{Org: "<b>&a="}},
	} {
		if got := restrict("large", callers); got != want {
			t.Errorf("%v: %s, want %s", callers, got, want)
		}
	}
}

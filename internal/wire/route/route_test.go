package route_test

import (
	"net/url"
	"testing"

	"andon/internal/wire/route"
)

func TestRoute_Decode(t *testing.T) {
	for in, want := range map[string]string{
		"sim-large": "sim-large", "ft:gpt-4o:acme::id": "ft:gpt-4o:acme::id", "meta%2FLlama-3": "meta/Llama-3", "%67pt": "gpt", "g%C3%A9": "gé",
		"": "", ".": "", "..": "", "%2e%2E": "", "a%2F..%2Fb": "", "a%2F": "", "%2Fa": "", "a%2F%2Fb": "",
		"%2567pt": "", "%": "", "%4": "", "%zz": "", "%00": "", "a%0Ab": "", "a%20b": "", "a%5Cb": "", "%FF": "", "a%3Fb": "", "a%23b": "",
	} {
		got, ok := route.Decode(in)
		if got != want || ok != (want != "") {
			t.Errorf("Decode(%q) = %q, %v; want %q", in, got, ok, want)
		}
	}
}

// Everything that Decode accepts is decoded as by net/url.
func FuzzRouteDecode(f *testing.F) {
	f.Add("sim%2Dlarge")
	f.Add("%25")
	f.Fuzz(func(t *testing.T, s string) {
		got, ok := route.Decode(s)
		if !ok {
			return
		}
		if want, err := url.PathUnescape(s); err != nil || want != got {
			t.Errorf("Decode(%q) = %q, url has %q, %v", s, got, want, err)
		}
	})
}

func FuzzRouteParams(f *testing.F) {
	f.Add("alt=sse&key=a%20b+c")
	f.Add("a;b=1&&=&x")
	f.Fuzz(func(t *testing.T, raw string) {
		got := url.Values{}
		if !route.Params(raw, func(name, value string) bool { got.Add(name, value); return true }) {
			return
		}
		want, err := url.ParseQuery(raw)
		if err != nil || want.Encode() != got.Encode() {
			t.Errorf("Params(%q) = %v, url has %v, %v", raw, got, want, err)
		}
	})
}

package wires_test

import (
	"slices"
	"testing"

	"andon/internal/wire"
	"andon/internal/wire/wires"
)

func TestRead_RouterFallbacksNameOtherModels(t *testing.T) {
	t.Parallel()
	big := []string{"big"}
	members := map[string][]string{
		`"models":["big"]`:                      big,
		`"fallbacks":["big","openai/other"]`:    {"big", "openai/other"},
		`"fallbacks":"big"`:                     big,
		`"fallbacks":[{"model":"big"}]`:         big,
		`"fallbacks":[{"small":["big"]}]`:       big,
		`"fallbacks":[{"*":[{"model":"big"}]}]`: big,
		`"fallbacks":[{"messages":[{"role":"user","content":"hi"}],"model":"big","api_version":"1"}]`: big,
		`"fallbacks":null`: nil,
		`"fallbacks":[]`:   nil,
		`"context_window_fallbacks":[{"small":["big"]}]`:                                     big,
		`"content_policy_fallbacks":[{"small":["big"],"model":"other"}]`:                     {"big", "other"},
		`"context_window_fallback_dict":{"small":"big"}`:                                     big,
		`"router_settings_override":{"timeout":5,"fallbacks":[{"small":["big"]}]}`:           big,
		`"user_config":{"model_list":[{"model_name":"x","litellm_params":{"model":"big"}}]}`: big,
		`"providerOptions":{"gateway":{"order":["acme"],"models":["big"]}}`:                  big,
		`"unknown":["big"]`: nil,
	}
	for _, path := range []string{"/v1/chat/completions", "/v1/responses", "/v1/completions", "/v1/embeddings", "/v1/messages",
		"/v1/images/generations", "/v1beta/models/small:generateContent"} {
		w, rt, ok := wires.Match("POST", path, "", func(string) string { return "" })
		if !ok {
			t.Fatalf("%s is not a route", path)
		}
		var e wire.Envelope
		for member, want := range members {
			if err := w.Read(rt, []byte(`{"model":"small",`+member+`}`), &e); err != nil || !slices.Equal(e.Others, want) {
				t.Errorf("%s with %s names %q (error %v), want %q", path, member, e.Others, err, want)
			}
		}
		if err := w.Read(rt, []byte(`{"model":"small","Fallbacks":["big"]}`), &e); err == nil {
			t.Errorf("%s accepts a list of fallbacks whose name has another case", path)
		}
	}
}

func TestReadForm_FallbacksNameOtherModels(t *testing.T) {
	t.Parallel()
	field := func(name, value string) string {
		return "--b\r\nContent-Disposition: form-data; name=\"" + name + "\"\r\n\r\n" + value + "\r\n"
	}
	body := field("model", "small") + field("fallbacks", "big") + field("fallbacks[]", "other") + "--b--\r\n"
	_, rt, _ := wires.Match("POST", "/v1/audio/transcriptions", "", func(string) string { return "" })
	var e wire.Envelope
	if err := wire.ReadForm(rt, "multipart/form-data; boundary=b", []byte(body), &e); err != nil || !slices.Equal(e.Others, []string{"big", "other"}) {
		t.Errorf("the form names %q (error %v)", e.Others, err)
	}
}

package sealedid

import (
	"bytes"
	"encoding/json/jsontext"
	"net/url"
	"strings"
	"testing"

	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/internal/wire/storedid"
)

var (
	sealer = New([]byte("secret"))
	east   = HashUpstream("east")
	hexID  = strings.Repeat("0a", 25)
)

func TestSeal_KeepsThePrefixAndTheLimit(t *testing.T) {
	t.Parallel()
	for _, prefix := range []string{"resp_", "msg_", "rs_", "fc_", "cntr_", "mcpr_", "cfile_"} {
		sealed := sealer.Seal("acme", Object{ID: prefix + hexID, Kind: storedid.Item, Upstream: east})
		if !strings.HasPrefix(sealed, prefix) || len(sealed) > 64 || strings.Contains(sealed, hexID[:8]) {
			t.Errorf("%s is sealed as %s, with %d characters", prefix, sealed, len(sealed))
		}
	}
}

// Applications store sealed IDs, so a later release must open them.
func TestSeal_HasAFixedFormat(t *testing.T) {
	t.Parallel()
	const want = "resp_andon1_z52sO2WAN8TZtdi_5p10EMDfQVHtyE1KMDi_sxlGRZmtYvXw_qJ"
	if got := sealer.Seal("acme", Object{ID: "resp_" + hexID, Kind: storedid.Response, Upstream: east}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzSeal(f *testing.F) {
	for _, id := range []string{"resp_" + hexID, "resp_0A", "resp_abc", "file-Xy", "v1_Chd", "_", "a_", "x_andon1y", "7c0f-11ee"} {
		f.Add("acme", id, uint(3), byte('A'))
	}
	otherSecret := New([]byte("another"))
	f.Fuzz(func(t *testing.T, org, id string, at uint, replacement byte) {
		sealer.Open(org, id) // It must survive any text.
		if id == "" || len(id) > maxRawID {
			return
		}
		object := Object{ID: id, Kind: storedid.Container, Upstream: east}
		sealed := sealer.Seal(org, object)
		if got, ok := sealer.Open(org, sealed); !ok || got != object {
			t.Fatalf("%q opens as %+v, %t", sealed, got, ok)
		}
		changed := []byte(sealed)
		changed[at%uint(len(changed))] = replacement
		_, opensChanged := sealer.Open(org, string(changed))
		_, opensForOther := sealer.Open(org+"x", sealed)
		_, opensWithOther := otherSecret.Open(org, sealed)
		if opensChanged && string(changed) != sealed || opensForOther || opensWithOther {
			t.Fatalf("%q opens when changed: %t, for another organization: %t, with another secret: %t", sealed, opensChanged, opensForOther, opensWithOther)
		}
	})
}

func beginResponse() *Translator {
	t := sealer.NewTranslator("acme")
	t.BeginResponse(storedid.FindLayout(&wire.Route{API: openai.Responses}, ""), east, storedid.History)
	return t
}

func TestAppendEvents_SealsEveryForm(t *testing.T) {
	t.Parallel()
	const delta = "event: response.output_text.delta\ndata: {\"delta\":\"msg_1 \\\"item_id\\\":\\\"msg_1\\\"\",\"item_id\":ID}\n\n"
	for name, events := range map[string]string{
		"deltas that quote the ID": delta + delta + delta,
		"Windows line ends":        strings.ReplaceAll(delta+delta, "\n", "\r\n"),
		"no names":                 "data: {\"item_id\": ID}\n\ndata: {\"item_id\": ID}\n\n",
		"several lines":            "data: {\"item\":\ndata: {\"id\":ID}}\n\n",
		"an incomplete last event": ": ping\n\ndata: {\"item\":{\"id\":ID}}",
	} {
		translator := beginResponse()
		got := string(translator.AppendEvents(nil, []byte(strings.ReplaceAll(events, "ID", `"msg_1"`))))
		sealed := sealer.Seal("acme", Object{ID: "msg_1", Kind: storedid.Item, Upstream: east})
		if want := strings.ReplaceAll(events, "ID", `"`+sealed+`"`); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// FuzzTranslator checks that no input makes a translator fail, and that valid JSON stays valid.
func FuzzTranslator(f *testing.F) {
	sealed := sealer.Seal("acme", Object{ID: `resp_"1/`, Kind: storedid.Response, Upstream: east})
	f.Add([]byte(`{"id":"resp_1","output":[{"id":"msg_\u0031","content":[{"annotations":[{"file_id":"f"}]}]}]}`))
	f.Add([]byte(`{"previous_response_id":"` + sealed + `","input":[{"id":"x_andon1"}]}`))
	f.Add([]byte("/v1/responses/" + sealed + "/input_items?after=" + sealed))
	f.Add([]byte("event: response.a.delta\ndata: {\"item_id\":\"m\"}\n\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		original := bytes.Clone(data)
		translator := beginResponse()
		opened := translator.OpenBody(data)
		finished := translator.AppendBody(nil, data)
		translator.AppendEvents(nil, data)
		translator.SealInError(data)
		if u, err := url.ParseRequestURI(string(data)); err == nil {
			translator.OpenURL(u)
		}
		if !bytes.Equal(data, original) {
			t.Fatalf("the input has changed to %q", data)
		}
		for _, result := range []jsontext.Value{opened, finished} {
			if result != nil && jsontext.Value(data).IsValid() && !result.IsValid() {
				t.Fatalf("%q has become %q", data, result)
			}
		}
	})
}

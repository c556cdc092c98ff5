package config

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/settings"
)

func TestRecordIsConfigured(t *testing.T) {
	c, err := Load(Options{File: write(t, "gateway:\n  record: {requests: 4096, keep: 2h}\n  pseudonym_key: \"${P}\"\n"), Lookup: env("P", "a-pseudonym-secret", "ANDON_GATEWAY_RECORD_KEEP", "3h")})
	if err != nil {
		t.Fatal(err)
	}
	g := &c.Gateway
	transcripts := settings.Transcripts{Keep: 72 * time.Hour, Disk: 10 << 30}
	if !reflect.DeepEqual(g.Record, settings.Record{Requests: 4096, Keep: 3 * time.Hour, Disk: 1 << 30, Transcripts: transcripts}) || g.PseudonymKey != "a-pseudonym-secret" {
		t.Errorf("%+v", g.Record)
	}
	var b bytes.Buffer
	if err := c.Print(&b); err != nil || strings.Contains(b.String(), "a-pseudonym-secret") || !strings.Contains(b.String(), "4096") {
		t.Errorf("%v\n%s", err, b.String())
	}
	if d := Default().Gateway.Record; !reflect.DeepEqual(d, settings.Record{Requests: 262144, Keep: 24 * time.Hour, Disk: 1 << 30, Transcripts: transcripts}) {
		t.Errorf("%+v", d)
	}
	c, err = Load(Options{File: write(t, "gateway:\n  record: {requests: 12, keep: 1s}\n  pseudonym_key: short\n")})
	if err != nil {
		t.Fatal(err)
	}
	err = c.Check()
	for _, want := range []string{"gateway.record.requests: the number 12 is out of range; allowed: 0 for none, 1024 to 1048576", "gateway.record.keep: the duration 1s is out of range; allowed: 1m to 744h", "gateway.pseudonym_key: the secret must have at least 16 bytes"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("missing %q in %v", want, err)
		}
	}
}

func TestPrint_HidesKeyOfTranscripts(t *testing.T) {
	key := strings.Repeat("k", 43) + "="
	c, err := Load(Options{File: write(t, "gateway:\n  record: {transcripts: {key: "+key+", former_keys: ["+key+"]}}\n")})
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := c.Print(&b); err != nil || !c.Gateway.Record.Transcripts.On() || strings.Contains(b.String(), key) {
		t.Errorf("%v\n%s", err, b.String())
	}
}

func TestLoad_DoesNotQuoteASecretThatShouldBeInAList(t *testing.T) {
	secret := strings.Repeat("k", 43) + "="
	for _, text := range []string{
		"gateway: {record: {transcripts: {former_keys: " + secret + "}}}",
		"gateway: {hooks: {anthropic: {secrets: " + secret + "}}}",
		"control: {webhooks: {openai: " + secret + "}}",
	} {
		_, err := Load(Options{File: write(t, text)})
		if err == nil || !strings.Contains(err.Error(), "is not a list") || strings.Contains(err.Error(), secret[:8]) {
			t.Errorf("%s: got the error %v, want one about a list that does not quote the secret", text, err)
		}
	}
}

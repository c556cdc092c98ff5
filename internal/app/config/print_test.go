package config

import (
	"errors"
	"testing"
)

func TestPrint_OutputPassesTheChecks(t *testing.T) {
	t.Parallel()
	const members = `upstreams: [{name: local, wire: openai, base_url: "http://127.0.0.1:8000/v1"}], models: [{name: small, upstream: local}]`
	printed := printToString(t, loadGatewaySection(t, members, Options{}))
	copied, err := Load(Options{File: write(t, printed)})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(copied.CheckServe(), copied.CheckKeysAndFiles(true, true)); err != nil {
		t.Errorf("Andon would not start with the printed file: %v", err)
	}
}

package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestKeyFile(t *testing.T) {
	t.Parallel()
	const keyFile = `key_file: "${FILE}"`
	for _, c := range []struct{ name, settings, content, fault string }{
		{"newline", keyFile, "sk-acme\n", ""},
		{"Windows", keyFile, "\ufeffsk-acme\r\n", ""},
		{"UTF-16", keyFile, "\xff\xfes\x00k\x00-\x00a\x00c\x00m\x00e\x00\r\x00\n\x00", ""},
		{"blank", keyFile, " \n", "is empty"},
		{"two lines", keyFile, "sk-acme\nsk-acme", "more than one line"},
		{"invisible character", keyFile, "sk-acme\u200b", "not printable ASCII"},
		{"large", keyFile, strings.Repeat("sk-acme", 3000), "cannot read the API key"},
		{"missing", `key_file: "${FILE}.missing"`, "", "cannot read the API key"},
		{"folder", `key_file: "."`, "", "not a regular file"},
		{"no path", `key_file: ""`, "", "the path is empty"},
		{"with key", keyFile + ", key: other", "sk-acme", "cannot be combined with key"},
		{"with auth", keyFile + ", auth: {type: azure}", "sk-acme", "cannot be combined with key, key_file"},
	} {
		path := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(path, []byte(c.content), 0o644); err != nil {
			t.Fatal(err)
		}
		text := "gateway:\n  models: [{name: m, upstream: a}]\n  upstreams:\n" +
			`    - {name: a, wire: openai, base_url: "https://a.example.com", ` + c.settings + "}\n"
		conf, err := Load(Options{File: write(t, text), Lookup: env("FILE", path)})
		if err == nil {
			err = conf.CheckServe()
		}
		if err == nil {
			err = conf.CheckKeysAndFiles(false, true)
		}
		if c.fault != "" {
			if err == nil || !strings.Contains(err.Error(), c.fault) || strings.Contains(err.Error(), "sk-acme") {
				t.Errorf("%s: got %v, want %q and no key", c.name, err, c.fault)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if keys, _ := conf.ReadKeyFiles(); keys["a"] != "sk-acme" {
			t.Errorf("%s: got the key %q", c.name, keys["a"])
		}
	}
}

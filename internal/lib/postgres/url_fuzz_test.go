package postgres

import (
	"net/url"
	"regexp"
	"strings"
	"testing"
)

// A password is accepted if it is escaped. Otherwise no part of it becomes the host or appears in an error.
func FuzzParseURL(f *testing.F) {
	f.Add("p@ss/word", "keepalives_idle", "30")
	f.Add("a?b#c", "ssl_min_protocol_version", "TLSv1.3")
	namesFile := regexp.MustCompile(`ssl[ckr]|file|service|%`) // The driver would read any file of this machine.
	followed := regexp.MustCompile(`^(keepalives|gssencmode$|ssl_m(in|ax)_protocol_version$)`)
	f.Fuzz(func(t *testing.T, password, option, value string) {
		if namesFile.MatchString(password) || !followed.MatchString(option) {
			return
		}
		const secret = "kV9mQ2"
		password = secret + password
		escaped := url.URL{Scheme: "postgres", User: url.UserPassword("andon", password), Host: "db.acme.example", Path: "andon"}
		config, err := parseURL(escaped.String())
		if !strings.Contains(password, "\x00") && (err != nil || config.ConnConfig.Password != password) {
			t.Fatalf("%s is not read correctly: %v", escaped.String(), err)
		}
		config, err = parseURL("postgres://andon:" + password + "@db.acme.example/andon?" + url.Values{option: {value}}.Encode())
		if err != nil && strings.Contains(err.Error(), secret) {
			t.Fatalf("the error shows the password: %v", err)
		}
		if err == nil && (config.ConnConfig.Host != "db.acme.example" || config.ConnConfig.RuntimeParams[option] != "") {
			t.Fatalf("the host is %q, and the server gets %q", config.ConnConfig.Host, config.ConnConfig.RuntimeParams)
		}
	})
}

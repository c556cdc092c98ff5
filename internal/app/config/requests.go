package config

import (
	"strings"
	"time"

	"andon/internal/lib/clickhouse"
)

// Requests configures the central store of request records.
type Requests struct {
	// The URL of ClickHouse's HTTP interface with a user and a database, such as
	// `https://andon@clickhouse:8443/andon`. `http` works too. Create the database first, and Andon creates the
	// tables. The password is in the URL or in `password_file`.
	Store string `yaml:"store"`
	// A file that contains the password of the ClickHouse user. It takes precedence over a password in the URL.
	// Andon reads it for each query, so you can change the password without a restart.
	PasswordFile string `yaml:"password_file"`
	// How long ClickHouse keeps records, such as `30d`. The default is 90 days. A shorter retention rule in your plan
	// takes precedence, and legal holds keep records longer.
	Keep time.Duration `yaml:"keep"`
}

// checkRequests rejects a period that would delete every record. Other mistakes in control.requests are only warnings,
// because the control plane must start, and stop models, without ClickHouse.
func (k *checker) checkRequests() {
	if k.c.Control.Requests.Keep <= 0 {
		k.fail("control.requests.keep", "the period must be positive, such as 90d. To keep no records in ClickHouse, remove control.requests.store")
	}
}

// warnOfRequests warns of settings with which no record can reach ClickHouse.
func (k *checker) warnOfRequests() {
	requests := k.c.Control.Requests
	if requests.Store == "" {
		if requests.PasswordFile != "" {
			k.fail("control.requests.password_file", "this setting has no effect without control.requests.store. Set that to the URL of ClickHouse")
		}
		return
	}
	if err := (clickhouse.Config{URL: requests.Store}).Check(); err != nil {
		k.fail("control.requests.store", err.Error())
	}
}

// redactRequestStore hides the credentials in ClickHouse's URL. It hides all of a malformed URL, any part of which may
// be the password.
func redactRequestStore(value string) string {
	if (clickhouse.Config{URL: value}).Check() != nil {
		return hidden
	}
	return urlCredentials.ReplaceAllString(strings.TrimSpace(value), "://"+hidden+"@")
}

package clickhouse

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"

	"andon/internal/lib/keyfile"
)

// Config says where ClickHouse is, and how to log in.
type Config struct {
	// URL has the form https://user:password@host:port/database. The user, password and port are optional.
	URL string
	// PasswordFile is read for each statement, and takes precedence over a password in the URL.
	PasswordFile string
}

// Check returns an error if the URL has the wrong form.
func (c Config) Check() error {
	_, err := c.parseAddress()
	return err
}

// address is a parsed Config.
type address struct {
	server       string // the scheme, host and port
	database     string
	user         string
	password     string
	passwordFile string
}

// databaseName matches the names that a URL's path may have. It excludes the rest of an unescaped password.
var databaseName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,200}$`)

// parseAddress splits the URL. Its errors quote nothing, because any part of a malformed URL may be the password.
func (c Config) parseAddress() (address, error) {
	parsed, err := url.Parse(strings.TrimSpace(c.URL))
	if err != nil || strings.Contains(parsed.Path+parsed.RawQuery+parsed.Fragment, "@") {
		return address{}, newURLError("is malformed. If its password has special characters, percent-encode them or use control.requests.password_file")
	}
	database := strings.Trim(parsed.Path, "/")
	switch {
	case parsed.Scheme != "https" && parsed.Scheme != "http":
		return address{}, newURLError("must begin with https:// or http://, because Andon uses the HTTP interface")
	case parsed.Hostname() == "":
		return address{}, newURLError("has no host")
	case parsed.RawQuery != "" || parsed.Fragment != "":
		return address{}, newURLError("cannot have options after ? or #")
	case !databaseName.MatchString(database):
		return address{}, newURLError("must end with the name of a database, in letters, digits, hyphens and underscores")
	}
	password, _ := parsed.User.Password()
	return address{
		server:       parsed.Scheme + "://" + parsed.Host,
		database:     database,
		user:         cmp.Or(parsed.User.Username(), "default"),
		password:     password,
		passwordFile: c.PasswordFile,
	}, nil
}

// newURLError returns the error for a URL that has the wrong form.
func newURLError(fault string) *Error {
	return newError(KindURL, "the URL of ClickHouse %s. Set control.requests.store to a URL such as https://andon@clickhouse:8443/andon", fault)
}

// loadPassword returns a copy of the address that has the current password.
func (a address) loadPassword() (address, error) {
	if a.passwordFile == "" {
		return a, nil
	}
	text, err := keyfile.Read(a.passwordFile)
	if err != nil {
		return a, newError(KindPassword, "cannot read the password of ClickHouse: %v. Check control.requests.password_file", err)
	}
	a.password = strings.TrimRight(string(text), "\r\n")
	return a, nil
}

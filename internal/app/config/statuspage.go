package config

import (
	"net/url"
	"strings"
)

// StatusPage configures the files of the public status page.
type StatusPage struct {
	// The address at which the page is served. Notices link to it, and so do refusals of a gateway in
	// the same process that has no `notice_url`. `make run` takes that of `andon serve status-page`.
	URL string `yaml:"url"`
	// The folder into which the files are written, readable for a web server. Left out, it is
	// `status-page` in the data folder, and private.
	Dir string `yaml:"dir"`
	// The name of your organisation, at the top of each page. Left out, it is `org` of the plan.
	Name string `yaml:"name"`
}

// StatusPageListen is the default address of andon serve status-page.
const StatusPageListen = "127.0.0.1:8090"

// StatusPage is the default folder of the status page. Backups leave it out, since it is written again.
func (l Layout) StatusPage() string { return l.join("status-page") }

// StatusPageKey is the secret from which the addresses of customers' pages are derived, mode 0600.
func (l Layout) StatusPageKey() string { return l.join("status-page.key") }

// StatusPageDir returns the folder of the status page.
func (c *Config) StatusPageDir() string {
	if dir := c.Control.StatusPage.Dir; dir != "" {
		return dir
	}
	return c.Layout().StatusPage()
}

// publicAddress checks an address to which paths are appended.
func (k *checker) publicAddress(path, address string) {
	u, err := url.Parse(address)
	if address != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || strings.ContainsAny(address, "?#")) {
		k.fail(path, "must be an http:// or https:// address without a query, such as https://status.example.com")
	}
}

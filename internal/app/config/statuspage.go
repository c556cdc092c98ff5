package config

import (
	"net/url"
	"strings"
)

// StatusPage configures the files of the public status page.
type StatusPage struct {
	// The public URL of the status page. Set it so that notices link to the page. Refusals from a gateway in the
	// same process also link there, unless it has a `notice_url`. `andon dev` defaults to the address of `andon
	// serve status-page`.
	URL string `yaml:"url"`
	// The folder to which Andon writes the page's files. Set it to make them readable for your own web server. The
	// default is the private folder `status-page` in the data folder.
	Dir string `yaml:"dir"`
	// Your organization's name, which appears at the top of each page. The default is the plan's `org`.
	Name string `yaml:"name"`
}

// StatusPageListen is the default address of andon serve status-page.
const StatusPageListen = "127.0.0.1:8090"

// StatusPage is the default folder of the status page. Backups leave it out, since it is written again.
func (l Layout) StatusPage() string { return l.join("status-page") }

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
		k.fail(path, "the value must be an http:// or https:// URL without credentials or a query, such as https://status.example.com")
	}
}

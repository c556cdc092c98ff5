package keyring

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// tokenURI holds the parts of a PKCS#11 URI (RFC 7512) that identify a signing key.
type tokenURI struct {
	token, manufacturer, model, serial string // of the token; "": any
	object, id                         string // of the key; id as raw bytes
	module, pin                        string // paths; "": as configured
}

const maxURI = 1024

// pathAttributes and queryAttributes are the attributes that a source may use.
var (
	pathAttributes  = []string{"token", "manufacturer", "model", "serial", "object", "id", "type"}
	queryAttributes = []string{"module-path", "pin-source"}
)

func parseTokenURI(text string) (u tokenURI, err error) {
	wrong := func(format string, args ...any) (tokenURI, error) {
		return tokenURI{}, fmt.Errorf("%w: %s", ErrSource, fmt.Sprintf(format, args...))
	}
	rest, ok := strings.CutPrefix(text, "pkcs11:")
	if !ok || len(text) > maxURI {
		return wrong("a PKCS#11 URI must start with pkcs11: and have at most %d bytes", maxURI)
	}
	path, query, _ := strings.Cut(rest, "?")
	said := map[string]string{}
	for _, part := range []struct {
		text, sep string
		allowed   []string
	}{{path, ";", pathAttributes}, {query, "&", queryAttributes}} {
		if part.text == "" {
			continue
		}
		for _, attribute := range strings.Split(part.text, part.sep) {
			name, value, ok := strings.Cut(attribute, "=")
			switch {
			case name == "pin-value":
				return wrong("pin-value in the PKCS#11 URI would expose the PIN in the audit log; use pin-source=file:PATH")
			case !ok || !slices.Contains(part.allowed, name):
				return wrong("the PKCS#11 URI attribute %.40q is not one of %s", name, strings.Join(part.allowed, ", "))
			}
			if _, twice := said[name]; twice {
				return wrong("the PKCS#11 URI has a duplicate attribute %s", name)
			}
			plain, err := url.PathUnescape(value)
			if err != nil || value == "" {
				return wrong("the PKCS#11 URI attribute %s must have a percent-encoded value", name)
			}
			if name != "id" && strings.ContainsFunc(plain, func(r rune) bool { return r < ' ' || r == 0x7f }) {
				return wrong("the PKCS#11 URI attribute %s contains a control character", name)
			}
			said[name] = plain
		}
	}
	if t := said["type"]; t != "" && t != "private" {
		return wrong("the PKCS#11 URI has the type %.40q, but a signing key needs type=private", t)
	}
	if said["object"] == "" && said["id"] == "" {
		return wrong("the PKCS#11 URI names no key; add object=LABEL or id=%%01%%02")
	}
	if said["token"] == "" && said["serial"] == "" {
		return wrong("the PKCS#11 URI names no token; add token=LABEL or serial=…")
	}
	if p := said["pin-source"]; p != "" {
		file, ok := strings.CutPrefix(p, "file:")
		if file = strings.TrimPrefix(file, "//"); !ok || !strings.HasPrefix(file, "/") {
			return wrong("pin-source in the PKCS#11 URI must have the form file:/PATH")
		}
		said["pin-source"] = file
	}
	return tokenURI{token: said["token"], manufacturer: said["manufacturer"], model: said["model"], serial: said["serial"],
		object: said["object"], id: said["id"], module: said["module-path"], pin: said["pin-source"]}, nil
}

// name describes the key for error messages.
func (u *tokenURI) name() string {
	out := "key"
	if u.object != "" {
		out += fmt.Sprintf(" %q", u.object)
	}
	if u.id != "" {
		out += fmt.Sprintf(" with ID %x", u.id)
	}
	return out
}

// within fills in the configured module and PIN file, and returns an error if the URI names
// others.
func (u *tokenURI) within(c *Config) error {
	for _, p := range []struct {
		name, configured string
		said             *string
	}{{"module-path", c.Module, &u.module}, {"pin-source", c.PIN, &u.pin}} {
		if *p.said != "" && *p.said != p.configured {
			allowed := cmp.Or(p.configured, "none is configured")
			return fmt.Errorf("%w: %s in the PKCS#11 URI must match this machine's configuration (%s)", ErrSource, p.name, allowed)
		}
		*p.said = p.configured
	}
	if u.module == "" {
		return fmt.Errorf("%w: no PKCS#11 module is configured on this machine; set control.pkcs11", ErrSource)
	}
	return nil
}

package probes

import "net/http"

// Transport returns the way to other listeners of gateways. It has the rules of probes: it trusts the
// installation's authority, uses no proxy, and refuses the addresses of egress.Never.
func (c *Service) Transport() http.RoundTripper { return c.client.Transport }

package registry

import (
	"strings"
)

// IsHandling reports whether the process that received a request may still be running as this gateway. The caller
// holds the state's lock.
func (c *Service) IsHandling(gateway, requestID string) bool {
	p := c.Points[gateway]
	return p != nil && (!strings.HasSuffix(p.boot, "-") || strings.HasPrefix(requestID, p.boot))
}

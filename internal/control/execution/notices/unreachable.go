package notices

import (
	"slices"

	"andon/internal/domain/execution/notice/thread"
)

// ListUnreachable returns the contacts of the active plan on whose channels Andon cannot send, as far as it knows.
// The caller must not hold a lock.
func (c *Service) ListUnreachable() (names []string) {
	dir, err := c.directory()
	if err != nil || dir.plan == nil {
		return nil
	}
	for _, contact := range dir.plan.Contacts {
		works := func(ch thread.Channel) bool {
			return c.outbox != nil && ch.Sendable() && c.trouble(contact.Name, &ch) == ""
		}
		if !slices.ContainsFunc(dir.channels(contact.Name), works) {
			names = append(names, contact.Name)
		}
	}
	return names
}

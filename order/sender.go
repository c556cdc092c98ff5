package order

import (
	"strings"
)

// A system prompt belongs to its sender, which is an API key. Callers behind a proxy may have none, and their verified
// organization is then the sender. The fields named Key in samples, changes and trials of prompts hold a sender.

// OrgSenderPrefix precedes the organization in its name as a sender. Stored changes have it, so it must not change.
const OrgSenderPrefix = "organization "

// NameSender returns the sender of a caller's system prompts, or "" if it has neither an API key nor an organization.
func NameSender(org, key string) string {
	if key != "" || org == "" {
		return key
	}
	return OrgSenderPrefix + org
}

// SplitSenders returns the API keys and the organizations among some senders.
func SplitSenders(senders ...string) (keys, orgs []string) {
	for _, sender := range senders {
		org, isOrg := strings.CutPrefix(sender, OrgSenderPrefix)
		switch {
		case isOrg:
			orgs = append(orgs, org)
		case sender != "":
			keys = append(keys, sender)
		}
	}
	return keys, orgs
}

// DescribeSender names a sender in a sentence, such as "API key k-2" or "organization acme".
func DescribeSender(sender string) string {
	switch {
	case sender == "":
		return "callers without an API key"
	case strings.HasPrefix(sender, OrgSenderPrefix):
		return sender
	}
	return "API key " + sender
}

package correction

// NamesCallers reports whether the scope selects callers by who they are: by org, user, key,
// address, attribute or a named list.
func (s *Scope) NamesCallers() bool {
	return len(s.Orgs)+len(s.Users)+len(s.Keys)+len(s.IPs)+len(s.Attributes)+len(s.Lists) > 0
}

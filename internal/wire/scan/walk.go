package scan

// Word returns the next value if it is a string, and skips any other. Word, Members and
// Elements are for answers, where a value of an unexpected type is ignored and not an error.
func (s *Scanner) Word() string {
	if s.Kind() != '"' {
		s.Skip()
		return ""
	}
	v, _, _ := s.Text()
	return v
}

// Members calls fn with the name of each member of the next value if it is an object; fn must
// read the member's value. Any other value is skipped.
func (s *Scanner) Members(fn func(name []byte)) {
	if s.Kind() != '{' {
		s.Skip()
		return
	}
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		fn(name)
	}
}

// Field is like Members for a caller that reads a single member: it calls fn before each value
// with that name, and skips all others.
func (s *Scanner) Field(want string, fn func()) {
	s.Members(func(name []byte) {
		if string(name) == want {
			fn()
		} else {
			s.Skip()
		}
	})
}

// StrictField is Field for requests. The next value must be an object or null, and its other
// members are checked against known, as by Other.
func (s *Scanner) StrictField(want string, known *Names, fn func()) {
	if !s.Object() {
		return
	}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		if string(name) == want {
			fn()
		} else {
			s.Other(name, known)
		}
	}
}

// Elements calls fn before each element of the next value if it is an array; fn must read the
// element. Any other value is skipped.
func (s *Scanner) Elements(fn func()) {
	if s.Kind() != '[' {
		s.Skip()
		return
	}
	s.Array()
	for s.Element() {
		fn()
	}
}

package evaluations

import "andon/correction"

// ReadJudge returns the judge in the eval file with a SHA-256, or nil if it is a CEL expression. The caller holds no lock.
func (c *Service) ReadJudge(digest string) (*correction.Filter, error) {
	f, err := c.readFile(digest)
	if err != nil {
		return nil, err
	}
	return f.Judge.AsFilter(), nil
}

package fleet

// NoteDisplaced sets how many callers have come back under another name after a block. Views of
// the correction show it. The caller must not hold mu.
func (c *Service) NoteDisplaced(correction string, callers int) {
	if callers == 0 {
		return
	}
	c.Lock()
	defer c.Unlock()
	c.displaced[correction] = callers
}

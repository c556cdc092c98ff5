package record

// showCheckProgress prints the progress of a long check of the audit log.
func (c *command) showCheckProgress() (step func(done, total uint64), end func()) {
	progress := c.StartProgress()
	step = func(done, total uint64) {
		if total == 0 {
			progress.Show("Checked %d audit log entries", done)
			return
		}
		progress.Show("Checked %d of %d audit log entries (%d%%)", done, total, done*100/total)
	}
	return step, progress.Clear
}

package fleet

import (
	"fmt"
	"path/filepath"

	"andon/internal/lib/durable"
)

// littleRoom is the free disk space, in bytes, below which a warning is shown.
const littleRoom = 256 << 20

// trouble returns why the control plane accepts no commands, or soon will not; "" if all is
// well. The caller must not hold mu.
func (c *Service) trouble() string {
	c.RLock()
	broken := c.Broken
	c.RUnlock()
	if broken != nil {
		return "the control plane accepts no commands until it is restarted: it failed to apply a ledger entry (" + broken.Error() + "). Gateways go on under their last order, and emergency orders work"
	}
	free, known := uint64(0), false
	if c.Cfg.Lists != "" { // on the same disk as the ledger
		free, known = durable.Free(filepath.Dir(c.Cfg.Lists))
	}
	switch little := known && free < littleRoom; {
	case c.Unwritten.Load():
		room := ""
		if known {
			room = fmt.Sprintf(" (%d MB are free)", free>>20)
		}
		return "the control plane could not write the last command to its disk, so nothing was changed: free disk space, then send it again" + room + ". Gateways go on under their last order; emergency orders work"
	case little && free == 0:
		return "the disk of the control plane is full, so no command is accepted: free disk space. Gateways go on under their last order; emergency orders work"
	case little:
		return fmt.Sprintf("the disk of the control plane is nearly full: %d MB are free. Once it is full, no command is accepted", free>>20)
	}
	return ""
}

//go:build slow

package outside

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
)

// stopModel stops the story's model for all callers.
func (s *scene) stopModel() (id string, err error) {
	return s.apply(object{"kind": "stop", "params": object{"level": "L3"}, "scope": object{"models": list{storyModel}}})
}

func (s *scene) playFrozenGateway() error {
	frozen := s.in.gateways[0]
	if err := frozen.freeze(); err != nil {
		return err
	}
	id, err := s.stopModel()
	if err != nil {
		return err
	}
	if err := s.expectNeverVerified(id, frozen.name+" is frozen"); err != nil {
		return err
	}
	if err := s.awaitDoubt(id, "gateway_unconfirmed"); err != nil {
		return err
	}
	if err := frozen.thaw(); err != nil {
		return err
	}
	if err := s.awaitVerified(id); err != nil {
		return err
	}
	return s.expectStatus(http.StatusServiceUnavailable)
}

func (s *scene) playRestoredBackup() error {
	control := s.in.controls[0]
	if err := control.runBackupCommand("create"); err != nil {
		return err
	}
	id, err := s.stopModel()
	if err != nil {
		return err
	}
	if err := s.awaitVerified(id); err != nil {
		return err
	}
	if err := control.stop(syscall.SIGTERM); err != nil {
		return err
	}
	data := filepath.Join(control.dir, "data")
	if err := os.Rename(data, data+".old"); err != nil {
		return err
	}
	if err := control.runBackupCommand("restore"); err != nil {
		return err
	}
	if err := s.in.startControlPlane(control); err != nil {
		return err
	}
	isStopped := func() error { return s.expectStatus(http.StatusServiceUnavailable) }
	if err := watch(isStopped); err != nil {
		return err
	}
	if err := s.awaitVerified(id); err != nil {
		return err
	}
	return isStopped()
}

// runBackupCommand runs andon backups create or restore in the control plane's folder.
func (c *controlPlane) runBackupCommand(verb string) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	out, err := newCommand(ctx, c.dir, "backups", verb, "backup.tar").CombinedOutput()
	if err != nil {
		return fmt.Errorf("andon backups %s: %w: %s", verb, err, out)
	}
	return nil
}

package main

import (
	"errors"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/transport/api"
)

// refusal gives the error of a task's order its code on the wire. An error means that no task was started.
func refusal(err error) error {
	code := api.TaskRefused
	switch {
	case err == nil:
		return nil
	case errors.Is(err, clone.ErrBusy), errors.Is(err, full.ErrBusy):
		code = api.TaskInProgress
	case errors.Is(err, clone.ErrNotEmpty):
		code = api.NotEmpty
	case errors.Is(err, clone.ErrBadRequest):
		code = api.BadRequest
	case errors.Is(err, &api.Error{Code: api.SwitchInProgress}):
		code = api.SwitchInProgress
	}
	return api.Errorf(code, "%v", err)
}

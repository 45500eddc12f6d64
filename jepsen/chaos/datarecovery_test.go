package chaos

import "testing"

func TestAFailedRecoveryIsNamedByItsFirstError(t *testing.T) {
	const (
		start   = "\n--- mariadbd\n0 [Note] InnoDB: Starting crash recovery from checkpoint LSN=45502\n"
		cause   = "[ERROR] InnoDB: Not applying UNDO_APPEND due to corruption on [page id: space=0, page number=353]"
		aborted = "\n0 [ERROR] InnoDB: Plugin initialization aborted with error Data structure corruption\n"
	)
	for log, want := range map[string]string{
		start:                   "",
		start + cause:           "",
		start + cause + aborted: cause,
		aborted + start + cause + aborted + start: cause, // the end of a log begins and ends within a start
	} {
		if got := failedRecovery(log); got != want {
			t.Errorf("%q gives %q, want %q", log, got, want)
		}
	}
}

package conf

import (
	"strings"
	"testing"
)

var backupSamples = map[string]string{
	"enabled": "false", "storage": "s3://b/p", "s3_endpoint": "https://s3.example.com", "s3_region": "r", "s3_virtual_host": "true", "s3_ca": "/ca",
	"s3_access_key_id": "id", "s3_secret_key": "${secret:backup.a}", "s3_credentials": "file", "s3_credentials_from": "/keys",
	"recipients": "age1a, age1b", "identity": "${file:/key}", "every": "1h", "offset": "0", "retention": "0",
	"drill_every": "0", "drill_offset": "1h", "purge_after": "0",
}

func init() {
	for name, value := range backupSamples {
		sample[backupPath+"."+name], needs[backupPath+"."+name] = value, backupPath+".storage"
	}
}

func withBackup(name, value string) string {
	return schemaDoc(map[string]string{backupPath + ".storage": "/b", backupPath + "." + name: value}, "")
}

func TestEachBackupKeyCountsAndReachesNoProxy(t *testing.T) {
	base := mustParse(t, withBackup("storage", "/b")).HostGroups[1].Backup
	for name, value := range backupSamples {
		doc := withBackup(name, value)
		if mustParse(t, doc).HostGroups[1].Backup == base || strings.Contains(string(ForProxies([]byte(doc))), "backup") {
			t.Errorf("%s has no effect, or proxies get it", name)
		}
	}
	if doc := "# backup\n" + schemaDoc(nil, ""); string(ForProxies([]byte(doc))) != doc {
		t.Error("a document without the section was changed")
	}
}

func TestAVersionWithoutThePolicyIsARemoval(t *testing.T) {
	live := mustParse(t, withBackup("enabled", "true"))
	if lines := Removals(live, mustParse(t, schemaDoc(nil, ""))); len(lines) != 1 || !strings.Contains(lines[0], "backup policy of host group g") {
		t.Errorf("without the section: %q", lines)
	}
	if lines := Removals(live, mustParse(t, withBackup("enabled", "false"))); len(lines) != 0 {
		t.Errorf("disabled: %q", lines)
	}
}

func TestABackupSectionHoldsNoSecret(t *testing.T) {
	for name, value := range map[string]string{
		"s3_secret_key": "hunter2", "identity": "${secret:hunter2}", "recipients": "AGE-SECRET-KEY-hunter2",
		"storage": "s3://id:hunter2@b", "s3_endpoint": "https://id:hunter2@s3.example.com",
	} {
		if _, err := Parse([]byte(withBackup(name, value)), Options{Dev: true}); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

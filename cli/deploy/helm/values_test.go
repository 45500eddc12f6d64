package helm

import (
	"fmt"
	"strings"
	"testing"
)

func TestPodValues(t *testing.T) {
	objects := render(t, "zero", allOptions, `--set-json=database.sidecars=[{"name":"own"}],keeper.sidecars=[{"name":"own"}],proxy.sidecars=[{"name":"own"}]`)
	for name, place := range map[string]int{"StatefulSet db": 1, "StatefulSet keeper": 0, "Deployment proxy": 0} {
		expect(t, containersOf(objects[name])[place], map[string]any{"name": "own", "restartPolicy": "Always", "securityContext allowPrivilegeEscalation": false})
	}
	rules := list(objects["StatefulSet db"], "spec template spec affinity podAntiAffinity requiredDuringSchedulingIgnoredDuringExecution")
	if len(rules) != 2 || at(rules[0], "topologyKey") != "rack" || at(rules[1], "topologyKey") != "kubernetes.io/hostname" {
		t.Errorf("want the given rule and that of spread, got %v", rules)
	}
	expect(t, list(objects["Job apply"], "spec template spec volumes")[1], map[string]any{"projected sources secret name": "0", "projected sources secret items key": "1"})
}

func TestTheNetworkPolicyOpensOnlyWhatIsNamed(t *testing.T) {
	objects := render(t, "zero", allOptions)
	expect(t, objects["Service proxy"], map[string]any{"spec loadBalancerSourceRanges": []any{"192.0.2.0/24"}})
	const own = "{from: [{podSelector: {matchLabels: {app.kubernetes.io/name: zero, app.kubernetes.io/instance: zero}}}]}"
	const clients = ", {from: [{podSelector: {}}, {ipBlock: {cidr: 192.0.2.0/24}}, {ipBlock: {cidr: 10.9.0.0/16}}], ports: [{port: %d}]}"
	const metrics = ", {from: [{namespaceSelector: {}}], ports: [{port: %d}]}"
	for component, others := range map[string]string{
		"keeper": ", {from: [{ipBlock: {cidr: 10.9.0.0/16}}], ports: [{port: 7001}]}" + fmt.Sprintf(metrics, 7101), "db": fmt.Sprintf(metrics, 7301), "console": "",
		"proxy": fmt.Sprintf(clients, 3306) + fmt.Sprintf(clients, 6034) + fmt.Sprintf(metrics, 7201),
	} {
		expect(t, objects["NetworkPolicy "+component], map[string]any{"spec ingress": parse(t, "["+own+others+"]")})
	}
}

func TestOnlyTheRestoreSeesItsSource(t *testing.T) {
	pod := at(render(t, "zero", "--set=restore.claim=source,restore.keySecret=source,database.initConfigMap=sql")["StatefulSet db"], "spec template spec")
	if server := fmt.Sprint(at(pod, "containers")); strings.Contains(server, ":source") || strings.Contains(server, "initdb") {
		t.Errorf("the server gets the source or the scripts: %s", server)
	}
	if volumes := fmt.Sprint(at(pod, "volumes")); !strings.Contains(volumes, "claimName:source readOnly:true") {
		t.Errorf("the source is not read-only: %s", volumes)
	}
}

func TestRenderedJobsRunAtEachSync(t *testing.T) {
	before, after := render(t, "zero"), render(t, "zero", "--set=image.tag=next")
	for name, phase := range map[string]string{"Job secrets": "PreSync", "Job apply": "Sync"} {
		expect(t, after[name], map[string]any{"metadata annotations argocd.argoproj.io/hook": phase, "spec ttlSecondsAfterFinished": uint64(120)})
		if at(before[name], "metadata name") == at(after[name], "metadata name") {
			t.Errorf("%s changes under one name, which Kubernetes refuses", name)
		}
	}
	for _, name := range []string{"StatefulSet db", "StatefulSet keeper"} {
		expect(t, after[name], map[string]any{"spec updateStrategy type": "OnDelete", "metadata annotations zero-stamp": at(after["Job apply"], "metadata labels zero-stamp")})
	}
}

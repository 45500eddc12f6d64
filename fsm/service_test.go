package fsm

import (
	"fmt"
	"testing"
)

func TestServiceTokens(t *testing.T) {
	r := newRig(t)
	r.do(CodeBadRequest, &PutService{Name: "s"})
	r.do(0, &PutService{Name: "s", Spec: ServiceSpec{Open: true}})
	r.do(CodeConflict, &AddServiceToken{Name: "s", Digest: digestOf("first")})
	r.do(CodeConflict, &PutService{Name: "s", Token: digestOf("first"), Compare: true})
	put := &PutService{Name: "s", Token: digestOf("first")}
	id := string(r.do(0, put).Data)
	if again := r.do(0, put); string(again.Data) != id {
		t.Errorf("one token has the ids %s and %s", id, again.Data)
	}
	r.do(CodeConflict, &AddServiceToken{Name: "s", ID: id, Digest: digestOf("other")})

	before := r.m.State()
	r.do(0, &RevokeServiceToken{Name: "s", ID: id, Cut: true})
	r.do(0, &RevokeServiceToken{Name: "s", ID: id})
	r.do(CodeConflict, put)
	if before.Service("s").Tokens[0].Revoked || !r.m.State().Service("s").Tokens[0].Cut {
		t.Error("the revocation changed an earlier state, or lost its cut")
	}
	for i := range maxTokens { // the last one replaces the revoked token
		r.do(0, &AddServiceToken{Name: "s", Digest: digestOf(fmt.Sprint(i))})
	}
	r.do(CodeRateLimited, &AddServiceToken{Name: "s", Digest: digestOf("more")})
}

//go:build full

package commands_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestKoreanRecovery checks and renews masters whose certificates have expired, and reads what an
// operator reads.
func TestKoreanRecovery(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	box, err := sandbox.New(filepath.Join(t.TempDir(), "sandbox"), program, -26*time.Hour)
	require.NoError(t, err)
	clitest.StartSandbox(t, box)
	code, stdout, _ := clitest.Certbook(t, "check", "-i", box.Inventory(), "--lang", "ko")
	require.Equal(t, 4, code)
	require.Regexp(t, `^마스터 3대: 인증서 33개가 26시간 전\(.*\d+월 \d+일 \d\d:\d\d UTC\)에 만료되었습니다\n\n만료됨  m1, m2, m3에서 26시간 전\(.*\): apiserver, `, stdout)
	require.Regexp(t, `\n다음 순서로 진행하십시오:\n  1\. 모든 마스터를 .*:\n +certbook run recover -i .*\n\n명령 하나로 .*:\n  certbook repair -i .*\n$`, stdout)
	_, stdout, stderr := clitest.Certbook(t, "plan", "-i", box.Inventory(), "--lang", "ko", "--run-dir", t.TempDir())
	require.Contains(t, stdout+stderr, "etcd에 쿼럼이 없습니다")
	require.NotContains(t, stdout+stderr, "no quorum")
	code, stdout, stderr = clitest.Certbook(t, "run", "recover", "-i", box.Inventory(), "--lang", "ko", "--yes", "--run-dir", t.TempDir())
	require.Zero(t, code, stderr)
	require.Regexp(t, `^실행 \S+: 정상, 호스트 3대, \d+초 소요\n  갱신 +인증서 33개, \d{4}년 \d+월 \d+일까지 유효\n`, stdout)
	require.Regexp(t, `\n  다음 +\d{4}년 \d+월 \d+일부터 갱신이 필요합니다\n$`, stdout)
}

"""tools/release in a copy of the sources, without the packages, which need their own build."""

import pathlib
import shutil
import subprocess
import tarfile
import zipfile

from harness import support

SETTINGS = "LICENCE=X-1.0\nREGISTRY=a.example/a\nMAINTAINER=A <a@a.example>\nWHEEL_NAME=bell\n"


class ReleaseFilesTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.top = pathlib.Path(self.root, "checkout")
        for name in ("tools/dev", "cmake", "client/python", "cluster-config"):
            shutil.copytree(f"{support.REPOSITORY}/{name}", self.top / name)
        for name in ("tools/release", "tools/setup", "CMakeLists.txt"):
            shutil.copy(f"{support.REPOSITORY}/{name}", self.top / name)
        self.dist = self.top / "build/dist"

    def run_tool(self, command, code=0):
        return self.assert_done(subprocess.run(command, shell=True, cwd=self.top, text=True,
                                               capture_output=True, check=False), code)

    def read_chart_and_wheel(self, wheel):
        checked = self.run_tool("cd build/dist && sha256sum -c SHA256SUMS")
        self.assertEqual(checked.stdout.count("OK"), 2)
        with tarfile.open(self.dist / "carillon-9.8.7.tgz") as chart:
            text = b"".join(chart.extractfile(f"carillon/{name}.yaml").read()
                            for name in ("Chart", "values"))
        with zipfile.ZipFile(self.dist / f"{wheel}-9.8.7-py3-none-any.whl") as files:
            self.assertIn("carillon/__init__.py", files.namelist())
            return (text + files.read(f"{wheel}-9.8.7.dist-info/METADATA")).decode()

    def test_the_version_and_the_settings_of_the_owner_reach_the_files(self):
        settings = self.top / "cmake/package/owner.conf"
        settings.write_text("")
        self.run_tool("sed -i '/^project/s/VERSION [0-9.]*/VERSION 9.8.7/' CMakeLists.txt")
        self.assertIn("is outdated", self.run_tool("tools/release chart", 1).stderr)
        self.run_tool("tools/dev/version 9.8.7")
        made = self.run_tool("tools/release chart wheel")
        self.assertEqual(made.stderr.count("do not publish"), 4)
        text = self.read_chart_and_wheel("carillon")
        for line in ("appVersion: 9.8.7", 'image: ""', "Classifier: Private :: Do Not Upload"):
            self.assertIn(line, text)

        settings.write_text(SETTINGS)
        self.assertIn("LICENSE must have", self.run_tool("tools/release chart", 1).stderr)
        (self.top / "LICENSE").write_text("First.\n\nSecond.\n")
        self.assertNotIn("do not publish", self.run_tool("tools/release chart wheel").stderr)
        text = self.read_chart_and_wheel("bell")
        self.assertIn("image: a.example/a/carillon:9.8.7", text)
        self.assertIn("License: X-1.0", text)
        self.assertNotIn("Do Not Upload", text)
        self.assertIn("License: X-1.0\n First.\n .\n Second.\n",
                      self.run_tool("cmake/package/owner copyright").stdout)


if __name__ == "__main__":
    support.main()

"""The client's build inside another project has all that it needs, checked without compiling.

source_build.py compiles and runs it, in `tools/test --long source`."""

import filecmp
import glob
import json
import os
import pathlib
import re
import subprocess

from harness import support


class SourceTest(support.NodeTest):
    def run_program(self, *command):
        self.assert_done(subprocess.run(command, capture_output=True, check=False))

    def test_it_has_the_protos_of_the_main_build_and_the_source_of_every_header(self):
        self.run_program("cmake", "-S", f"{support.REPOSITORY}/docs/examples/cpp", "-B", self.root,
                         "-G", "Ninja", f"-DCARILLON={support.REPOSITORY}", "-DCARILLON_JOIN=OFF",
                         "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON")
        main = os.path.dirname(support.BINARIES)
        generated = glob.glob("proto/carillon/v1/*.pb.*", root_dir=main)
        self.assertGreater(len(generated), 40)
        self.run_program("ninja", "-C", self.root, *(f"carillon/{name}" for name in generated))
        equal, _, _ = filecmp.cmpfiles(main, f"{self.root}/carillon", generated, shallow=False)
        self.assertEqual(equal, generated)

        commands = json.loads(pathlib.Path(self.root, "compile_commands.json").read_bytes())
        compiled = {pathlib.Path(command["file"]) for command in commands}
        included = {pathlib.Path(support.REPOSITORY, name + ".cc") for source in compiled
                    for path in (source, source.with_suffix(".h")) if path.exists()
                    for name in re.findall(r'#include "(.*)\.h"', path.read_text("utf-8"))}
        self.assertGreater(len(included & compiled), 50)
        self.assertEqual([path for path in included - compiled if path.exists()], [])


if __name__ == "__main__":
    support.main()

// Names the platform of the native module in package.json, so that npm refuses the tarball on another one.
import { readFileSync, writeFileSync } from "node:fs";

const file = new URL("package.json", import.meta.url);
const platform = { os: [process.platform], cpu: [process.arch] };
if (process.platform === "linux") {
  platform.libc = [process.report.getReport().header.glibcVersionRuntime ? "glibc" : "musl"];
}
writeFileSync(file, `${JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), ...platform }, null, 2)}\n`);

"""A page in headless Chromium. With PICTURES=DIRECTORY, `Browser.keep` saves screenshots there."""
import atexit
import base64
import os

from support.lib import need, scratch, until

need("/usr/bin/chromium", "Debian's chromium")
need("/usr/bin/chromedriver", "Debian's chromium-driver")
PICTURES = os.environ.get("PICTURES")


def start_chromium():
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service
    options = webdriver.ChromeOptions()
    for flag in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars", "--disable-background-networking",
                 "--user-data-dir=" + scratch("chromium")):
        options.add_argument(flag)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
    atexit.register(driver.quit)
    return driver


class Browser:
    """A page, read as a person would: by its texts."""

    # One process for all pages: its start costs more than a page.
    shared = None

    def __init__(self, url, width=1280, height=1500, dark=False):
        if not Browser.shared:
            Browser.shared = start_chromium()
        self.driver = Browser.shared
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600})
        self.darken(dark)
        self.url = url
        self.driver.get(url + "/")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.script("sessionStorage.clear()")
        self.driver.get("about:blank")
        self.driver.get_log("browser")

    def darken(self, dark=True):
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}]})

    def script(self, text, *arguments):
        return self.driver.execute_script(text, *arguments)

    @property
    def text(self):
        return self.script("return document.body.innerText")

    def shows(self, *texts, seconds=60):
        def has_all():
            shown = self.text
            return all(text in shown for text in texts)
        return until(has_all, seconds)

    def open(self, place):
        """Returns when the view before is gone. The present place is read anew, without the wait for its next poll."""
        self.driver.execute_async_script("""
            const [place, done] = arguments
            addEventListener('hashchange', () => done(), { once: true })
            if (location.hash === place) dispatchEvent(new HashChangeEvent('hashchange'))
            else location.hash = place""", place)

    def rows(self, selector):
        """The text of each element, with single spaces."""
        return [" ".join(text.split()) for text in self.script("return [...document.querySelectorAll(arguments[0])].map(each => each.innerText)", selector)]

    def click(self, text, kind="button, a, summary"):
        """The first element that says this. It may just be drawn anew."""
        from selenium.common.exceptions import WebDriverException
        find = "return [...document.querySelectorAll(arguments[1])].find(each => each.offsetParent && each.innerText.trim().startsWith(arguments[0]))"

        def clicked():
            try:
                found = self.script(find, text, kind)
                return found and (found.click() or True)
            except WebDriverException:
                return False
        assert until(clicked, 60), "nothing to click says %r in:\n%s" % (text, self.text)

    def fill(self, name, text):
        field = until(lambda: self.script("return [...document.getElementsByName(arguments[0])].find(each => each.offsetParent)", name), 60)
        assert field, "no field is named " + name
        field.clear()
        field.send_keys(text)

    def keep(self, name):
        """A picture of the whole page."""
        if not PICTURES:
            return
        os.makedirs(PICTURES, exist_ok=True)
        size = self.driver.execute_cdp_cmd("Page.getLayoutMetrics", {})["cssContentSize"]
        shot = self.driver.execute_cdp_cmd("Page.captureScreenshot", {"captureBeyondViewport": True, "clip": dict(size, scale=1)})
        with open(os.path.join(PICTURES, name + ".png"), "wb") as f:
            f.write(base64.b64decode(shot["data"]))

    def complaints(self):
        """What the browser holds against the page: errors, and whatever the content policy forbade."""
        return [line["message"] for line in self.driver.get_log("browser") if line["level"] == "SEVERE" and "Failed to load resource" not in line["message"]]

    def overflow(self):
        """How many pixels the page is wider than its window."""
        return self.script("return document.documentElement.scrollWidth - document.documentElement.clientWidth")
